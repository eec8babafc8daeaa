// The values of any kind of tool, as people read them.
import type { Texts } from '../i18n/index.ts'
import type { ToolValue } from '../wire.gen.ts'

export function formatLimits({ min, max }: ToolValue, { valueLimits }: Texts): string {
  if (min === undefined) return max === undefined ? '' : valueLimits.max(max)
  return max === undefined ? valueLimits.min(min) : valueLimits.both(min, max)
}

/** "4.02 mm (limits 3.9 to 4.1)", or the text. */
export function formatValue(value: ToolValue, t: Texts): string {
  if (value.number === undefined) return value.text
  return [String(value.number), value.unit, formatLimits(value, t)].filter(Boolean).join(' ')
}

/** The values of one region. A single one needs no name. */
export const formatValues = (values: ToolValue[], t: Texts, separator = ', ') =>
  values.map((it) => (values.length > 1 ? `${it.name} ` : '') + formatValue(it, t)).join(separator)

export const valuesTitle = (values: ToolValue[], t: Texts) =>
  values.some((it) => it.number !== undefined) ? t.measured : t.textRead
