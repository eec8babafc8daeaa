// The values of any kind of tool, as people read them.
import type { Texts } from '../i18n/index.ts'
import type { ToolValue } from '../wire.gen.ts'

function formatLimits({ min, max }: ToolValue): string {
  if (min == null) return max == null ? '' : `(≤ ${max})`
  return max == null ? `(≥ ${min})` : `(${min} … ${max})`
}

/** "4.02 mm (3.9 … 4.1)", or the text. */
export function formatValue(value: ToolValue): string {
  if (value.number == null) return value.text
  return [String(value.number), value.unit, formatLimits(value)].filter(Boolean).join(' ')
}

/** The values of one region. A single one needs no name. */
export const formatValues = (values: ToolValue[]) =>
  values.map((it) => (values.length > 1 ? `${it.name} ` : '') + formatValue(it)).join(', ')

export const valuesTitle = (values: ToolValue[], t: Texts) =>
  values.some((it) => it.number != null) ? t.measured : t.textRead
