// Derives and formats the figures of the line view.
import { href, type Params } from '../app/route.ts'
import { rulesOf } from '../state/rules.ts'
import type { LineData } from './api.ts'
import type { LineEvent, Recipe, StatsFigures, StatsGroup, StatsReport } from '../wire.gen.ts'

type ImageKey = Pick<StatsGroup, 'station' | 'recipe' | 'view' | 'reference'>

/** A share with one decimal. It never rounds to none or to all. */
export function formatPercent(share: number | null | undefined): string {
  if (typeof share !== 'number') return '–'
  if (share > 0 && share < 0.0005) return '< 0.1 %'
  return share < 1 && share >= 0.9995 ? '> 99.9 %' : `${(100 * share).toFixed(1)} %`
}

export const formatCount = (n: number) => n.toLocaleString('en')
/** The node does not count the stopped parts of a very long period. */
export const formatStopped = ({ stopped }: Pick<StatsFigures, 'stopped'>) =>
  stopped === undefined ? '–' : formatCount(stopped)
export const undecided = (figures: StatsFigures) =>
  figures.parts.review + figures.parts.undetermined
export const partCount = (figures: StatsFigures) =>
  figures.parts.pass + figures.parts.fail + undecided(figures)

/** The first runs that the first-pass yield lacks. */
export const lostCount = ({ parts }: StatsFigures) => parts.firstRuns - parts.firstPass

/** The parts that did not pass their first run by themselves, and that a person has then judged good. */
export const goodStopped = ({ parts }: StatsFigures) => parts.firstGood - parts.firstPass

/** Only lengths and angles get a Cpk. The limits of a brightness or a count are not a tolerance of the process. */
export const isDimension = ({ value }: { value?: { unit: string } | null }) =>
  ['mm', 'px', '°'].includes(value?.unit ?? '')

/** Joins names, each once, because a station and its camera are often named after their product. */
export const joinNames = (names: (string | undefined)[]) =>
  [...new Set(names)].filter(Boolean).join(' · ')

/** Names an image by its product, and by whatever else tells it from the other images. */
export function imageTitle(image: ImageKey, all: ImageKey[]): string {
  const differs = (field: keyof ImageKey) =>
    all.some((other) => other.recipe === image.recipe && other[field] !== image[field])
  const fields = (['station', 'view', 'reference'] as const).filter(differs)
  return [image.recipe, ...fields.map((field) => image[field])].filter(Boolean).join(' · ')
}

/** Whether a sample lies above the upper control limit. Below the lower one it is unusual too, but no bad news. */
export const failsTooOften = ({
  limits,
  failedShare,
}: Pick<StatsGroup, 'limits' | 'failedShare'>) =>
  !!limits?.beyond && (failedShare ?? 0) > limits.upper

export const isOver = (report: StatsReport) => Date.parse(report.to) <= Date.parse(report.now)

/** The rate since the oldest of the given parts, which are newest first. It falls while a station stands still. */
export function partsPerMinute(parts: string[], now: string): number {
  if (parts.length < 2) return 0
  const end = Math.max(Date.parse(now), Date.parse(parts[0]))
  const elapsed = Math.max(1, end - Date.parse(parts.at(-1)!))
  return (60_000 * (parts.length - 1)) / elapsed
}

/** The results that the statistics count for a filter. */
export const countedBy = (filter: Params): Params => ({ ...filter, challengeParts: 'none' })

/** The link to the images behind a figure. */
export const imagesLink = (data: Pick<LineData, 'filter'>, more: Params = {}) =>
  href('results', { ...countedBy(data.filter), layout: 'grid', ...more })

/** The faults that a check reports for its box as a whole. */
const faultOfBox =
  /^((above|below)_limit|edge_not_found|unsure|wrong_(class|lot_or_date)|code_.*|text_(wrong|lines)|more_defects)$/

/**
 * Whether the place of such a defect says where the part is faulty. A fault of a whole box, such as a level that is too
 * low or a classifier's class, always lies where that box was drawn.
 */
export function hasOwnPlace(name: string, recipe?: Recipe): boolean {
  if (recipe?.classifierClasses.includes(name)) return false
  // These two are faults of a box only if a rule counts objects. Otherwise they are a detector's own classes.
  const countsObjects = Object.values(rulesOf(recipe)).some(({ expect }) => expect)
  return /^(missing|surplus)$/.test(name) ? !countsObjects : !faultOfBox.test(name)
}

/** Sorts locations by the image that they are on; the image with most defects comes first. */
export function groupByImage(locations: StatsGroup[]): [name: string, spots: StatsGroup[]][] {
  const found = new Map<string, StatsGroup[]>()
  for (const group of locations) {
    const name = [group.station, group.recipe, group.view, group.reference]
      .filter(Boolean)
      .join(' · ')
    found.set(name, [...(found.get(name) ?? []), group])
  }
  const sum = (spots: StatsGroup[]) =>
    spots.reduce((n, group) => n + group.called + group.defects.missed, 0)
  return [...found].sort((a, b) => sum(b[1]) - sum(a[1]))
}

/**
 * Places events on a chart of equally wide samples, from 0 to 1. One in a pause stands before the next sample, and a job
 * order before its lot. Events that are closer than spacing share a mark.
 */
export function placeEvents<E extends Pick<LineEvent, 'kind' | 'time' | 'subject'>>(
  events: E[],
  samples: Pick<StatsGroup, 'from' | 'to' | 'lot'>[],
  spacing: number,
) {
  const positionOf = ({ kind, time, subject }: E) => {
    const ownLot = samples.findIndex(({ lot }) => kind === 'job_order' && lot === subject)
    if (ownLot >= 0) return ownLot
    const at = Date.parse(time!)
    const index = samples.findIndex(({ to }) => at < Date.parse(to))
    if (index < 0) return samples.length
    const from = Date.parse(samples[index].from)
    return index + Math.max(0, (at - from) / (Date.parse(samples[index].to) - from))
  }
  const marks: { x: number; events: E[] }[] = []
  for (const event of events.toSorted((a, b) => positionOf(a) - positionOf(b))) {
    const x = positionOf(event) / samples.length
    const last = marks.at(-1)
    if (last && x - last.x < spacing) last.events.push(event)
    else marks.push({ x, events: [event] })
  }
  return marks
}
