// The plant's clock. The page shows and reads every time in the plant's time zone, wherever the browser is.

const minute = 60_000
const day = 1440 * minute

const offsetFormatIn = (timeZone?: string) =>
  new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })

/** It has the browser's zone until the node has named the plant's. */
let offsetFormat = offsetFormatIn()

/** Takes an IANA name or an offset. A zone that the browser does not know becomes UTC. */
export function setPlantZone(name?: string): void {
  try {
    offsetFormat = offsetFormatIn(name)
  } catch {
    offsetFormat = offsetFormatIn('UTC')
  }
}

export const plantZone = () => offsetFormat.resolvedOptions().timeZone

/** By how many milliseconds the plant's clock is ahead of UTC at an instant. */
function offsetAt(instant: number): number {
  const [, sign, hours = 0, minutes = 0] =
    /GMT([+-])(\d+):(\d+)/.exec(offsetFormat.format(instant)) ?? []
  return (sign === '-' ? -1 : 1) * (60 * Number(hours) + Number(minutes)) * minute
}

/** Whether the browser's clock differs from the plant's, now or in the other half of the year. */
export const isInOtherZone = () =>
  [Date.now(), Date.now() + 182 * day].some(
    (instant) => offsetAt(instant) !== -new Date(instant).getTimezoneOffset() * minute,
  )

/** An instant as 2026-12-30T14:05:09, which an input of type datetime-local takes. Empty if it is no time. */
export function toLocalTime(at: string | number): string {
  const instant = new Date(at).getTime()
  if (Number.isNaN(instant)) return ''
  return new Date(instant + offsetAt(instant)).toISOString().slice(0, 19)
}

/**
 * A time without a zone, such as 2026-12-30T14:05, in RFC 3339. Any other text is returned as it is.
 * Of an hour that daylight saving repeats, the first one counts, as in the node's statistics.
 */
export function fromLocalTime(text = ''): string {
  const reading = /^[\d-]+T[\d:.]+$/.test(text) ? Date.parse(`${text}Z`) : NaN
  if (Number.isNaN(reading)) return text
  const instants = [reading - day, reading + day].map((near) => reading - offsetAt(near))
  const instant = instants.find((it) => it + offsetAt(it) === reading) ?? instants[0]
  return new Date(instant).toISOString()
}

/** An instant as 2026-12-30 14:05. Every language reads that order alike. */
export const formatDateTime = (at: string) => toLocalTime(at).slice(0, 16).replace('T', ' ')

/** An instant as 14:05. */
export const formatClock = (at: string) => toLocalTime(at).slice(11, 16)

/** The plant's offset at an instant, such as UTC+08:00. */
export const formatOffset = (at: string) =>
  `UTC${/GMT([+-](?!00:00).*)/.exec(offsetFormat.format(new Date(at)))?.[1] ?? ''}`

/** An instant in a text. One in quotes, or as the value of a command's flag, is not for reading. */
const instantInText = /(?<!["'`=]|--\w+ )\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)/g

/** Puts the times in a message of the node, which are RFC 3339, on the plant's clock. */
export const withPlantTimes = (message: string) =>
  message.replaceAll(instantInText, (at) => toLocalTime(at).replace('T', ' ') || at)
