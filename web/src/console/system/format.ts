import { useApp } from '../../app/context.ts'
import { formatDateTime, languageTag } from '../../i18n/index.ts'

export { fromLocalTime } from '../../i18n/time.ts'

const byteUnits = ['B', 'KiB', 'MiB', 'GiB', 'TiB']

/** A size in the largest binary unit that fits. 64-bit integers arrive as strings. */
export function formatBytes(bytes: string | number): string {
  const size = Number(bytes)
  const power = Math.min(Math.floor(Math.log2(Math.max(size, 1)) / 10), byteUnits.length - 1)
  const value = size / 1024 ** power
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)} ${byteUnits[power]}`
}

/** A duration such as "1.5s", or an absent one. */
export const secondsOf = (duration?: string | null) => parseFloat(duration ?? '0')

export function useFormats() {
  const { language } = useApp()
  return {
    time: (at: string | null) => (at ? formatDateTime(at) : '–'),
    count: (n: string | number = 0) => Number(n).toLocaleString(languageTag(language)),
  }
}
