// How the line view derives and writes its numbers.
import { href, type Params } from '../app/route.ts'
import type { Figures, Group, LineData, Report } from './api.ts'

/** A share with one decimal. It never rounds to none or to all. */
export function percent(share: number | null | undefined): string {
  if (typeof share !== 'number') return '–'
  if (share > 0 && share < 0.0005) return '< 0.1 %'
  return share < 1 && share >= 0.9995 ? '> 99.9 %' : `${(100 * share).toFixed(1)} %`
}

export const count = (n: number) => n.toLocaleString('en')
export const undecided = (f: Figures) => f.parts.review + f.parts.undetermined
export const allParts = (f: Figures) => f.parts.pass + f.parts.fail + undecided(f)

// The node writes times in the plant's zone, which need not be the browser's.
export const clock = (time: string) => time.slice(11, 16)
export const dateAndClock = (time: string) => `${time.slice(0, 10)} ${clock(time)}`

export const isOver = (r: Report) => Date.parse(r.to) <= Date.parse(r.now)

/** Parts per minute since the oldest of the last parts, which are given newest first. It falls while a station stands still. */
export function rate(parts: string[], now: string): number {
  return parts.length < 2
    ? 0
    : (60_000 * (parts.length - 1)) /
        Math.max(1, Math.max(Date.parse(now), Date.parse(parts[0])) - Date.parse(parts.at(-1)!))
}

/** The link to the images behind a figure. */
export const images = (data: LineData, more: Params = {}) =>
  href('results', { ...data.filter, layout: 'grid', ...more })

/** Sorts locations by the image that they lie on; the image with most defects comes first. */
export function byImage(locations: Group[]): [name: string, spots: Group[]][] {
  const found = new Map<string, Group[]>()
  for (const g of locations) {
    const name = [g.station, g.recipe, g.view, g.reference].filter(Boolean).join(' · ')
    found.set(name, [...(found.get(name) ?? []), g])
  }
  const sum = (spots: Group[]) => spots.reduce((n, g) => n + g.called + g.defects.missed, 0)
  return [...found].sort((a, b) => sum(b[1]) - sum(a[1]))
}
