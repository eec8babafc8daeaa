// The values of any kind of tool, as people read them.
import { regionLabel, valueName, type Texts } from '../i18n/index.ts'
import type { ToolValue, WrongCount } from '../wire.gen.ts'

export { valueName }

export const hasLimits = ({ min, max }: ToolValue) => (min ?? max) !== undefined

/** Whether the number is outside its limits. Mirrors inspection.Value.Fault. */
export const isOutside = ({ number, min = -Infinity, max = Infinity }: ToolValue) =>
  number !== undefined && (number < min || number > max)

/** Whether a value decides a verdict or is a text. The others, such as a gauge's reading in px, only help to set a tool up. */
export const isMainValue = (value: ToolValue) =>
  hasLimits(value) || value.number === undefined || value.name === 'probability'

/** The failing values first, and otherwise in the tool's order. */
export const failingFirst = (values: ToolValue[]) =>
  values.toSorted((a, b) => Number(isOutside(b)) - Number(isOutside(a)))

export function formatLimits({ min, max }: ToolValue, { valueLimits }: Texts): string {
  if (min === undefined) return max === undefined ? '' : valueLimits.max(max)
  if (min === max) return valueLimits.exactly(min)
  return max === undefined ? valueLimits.min(min) : valueLimits.both(min, max)
}

/** "4.02 mm", or the text. The number keeps all the digits that the tool compared with its limits. */
export function formatReading({ name, number, unit, text }: ToolValue, t?: Texts): string {
  if (number !== undefined) return `${number}${unit === '°' ? '' : ' '}${unit}`.trim()
  const isBuiltIn = text === 'unsure' || text === 'no_class'
  return t && isBuiltIn && /^(automatic_)?class$/.test(name) ? t.builtInClasses[text] : text
}

/** "4.02 mm (limits 3.9 to 4.1)", or the text. */
export const formatValue = (value: ToolValue, t: Texts) =>
  `${formatReading(value, t)} ${formatLimits(value, t)}`.trim()

/** "Diameter 4.02 mm". A position outside its limits also says on which side, because its number does not show that. */
export function formatNamedReading(value: ToolValue, t: Texts): string {
  const reading = `${valueName(value.name, t)} ${formatReading(value)}`
  if (value.name !== 'position' || !isOutside(value)) return reading
  return value.number! < (value.min ?? -Infinity) ? t.tooLow(reading) : t.tooHigh(reading)
}

/** "Edge deviation 0.29 mm, limit 0.08", with the limit that a failed value has crossed. */
export function formatFailure(value: ToolValue, t: Texts): string {
  const { number = 0, min, max } = value
  const limit = min !== undefined && number < min ? min : max
  const reading = formatNamedReading(value, t)
  return limit === undefined ? reading : t.withLimit(reading, limit)
}

/** Mirrors inspection.NoMaximum. */
const noMaximum = 2 ** 31 - 1

export function formatExpected({ expected }: WrongCount): string {
  const { min = 0, max = 0 } = expected ?? {}
  if (min === max) return `${min}`
  return max === noMaximum ? `≥ ${min}` : `${min}–${max}`
}

/** The values of one region. A single one needs no name. */
export const formatValues = (values: ToolValue[], t: Texts, separator = ', ') =>
  failingFirst(values)
    .map((it) => (values.length > 1 ? `${valueName(it.name, t)} ` : '') + formatValue(it, t))
    .join(separator)

/** "Diameter (rim)". */
export const characteristicName = (region: string, value: string, t: Texts) =>
  t.valueIn(valueName(value, t), regionLabel(t, region))

/**
 * Where a bar shows the passing range and the number, in percent of its width. The limits have fixed places, so that the
 * bar stands still from part to part. A number outside them is always visibly outside, and never leaves the bar.
 */
export function barLayout({ number = 0, min, max }: ToolValue) {
  const margin = min === max ? 44 : 20
  const from = min === undefined ? 0 : margin
  const to = max === undefined ? 100 : 100 - margin
  // With only one limit, the scale spans that limit's distance from zero.
  const size = Math.abs(min ?? max ?? 0) || 1
  const low = min ?? (max ?? 0) - size
  const high = max ?? low + size
  const span = high - low || size
  const beyond = (excess: number) => Math.min(margin - 2, 3 + (60 * excess) / span)
  if (min !== undefined && number < min) return { from, to, at: from - beyond(min - number) }
  if (max !== undefined && number > max) return { from, to, at: to + beyond(number - max) }
  const share = min === max ? 0.5 : (number - low) / span
  return { from, to, at: Math.min(98, Math.max(2, from + share * (to - from))) }
}
