// The history of the nodes' work, as the page collects it from its polls. All times are in seconds.
import type { ActivityInterval, NodeActivity } from '../../wire.gen.ts'

/** How long a node, and the page, keep an interval. */
export const retention = 600
/** Successive polls overlap by this much, so that a slow request leaves no gap. */
const overlap = 4
/** The present values are the means over this many intervals. */
const presentIntervals = 3

/** `at` is the end of the interval on the page's clock. */
export type Interval = ActivityInterval & { at: number }

export interface NodeHistory {
  intervals: Interval[]
  /** Whether the node has answered the latest poll. */
  answers: boolean
  error?: string
  /** The page has all of the node's intervals up to this time. */
  completeUntil: number
}

export interface NamedHistory {
  name: string
  history: NodeHistory
}

export type Histories = Map<string, NodeHistory>

export const noHistory: NodeHistory = { intervals: [], answers: false, completeUntil: -Infinity }

/** How far back the next poll must reach. After a node was silent, one poll fills the gap. */
export function secondsToAsk(histories: Histories, now: number): number {
  const known = [...histories.values()].filter((it) => it.answers).map((it) => it.completeUntil)
  if (known.length === 0) return retention
  return Math.min(Math.ceil(Math.max(now - Math.min(...known), 0)) + overlap, retention)
}

/** Adds the answer to a poll for `asked` seconds. A node that has died keeps its history. */
export function merge(
  old: Histories,
  nodes: NodeActivity[],
  asked: number,
  now: number,
): Histories {
  const merged: Histories = new Map()
  for (const [name, { intervals, completeUntil }] of old) {
    const kept = intervals.filter(({ at }) => at > now - retention)
    if (kept.length) merged.set(name, { intervals: kept, answers: false, completeUntil })
  }
  for (const node of nodes) {
    const { intervals, completeUntil } = merged.get(node.name) ?? noHistory
    const known = new Set(intervals.map(({ end }) => end))
    const added = node.intervals
      .filter(({ end }) => !known.has(end))
      .map((it) => ({ ...it, at: now - (Date.parse(node.now!) - Date.parse(it.end!)) / 1000 }))
    const answers = node.now !== null
    const isComplete = answers && (asked === retention || now - asked <= completeUntil)
    merged.set(node.name, {
      intervals: [...intervals, ...added].toSorted((a, b) => a.at - b.at),
      answers,
      error: node.error,
      completeUntil: isComplete ? now : completeUntil,
    })
  }
  return merged
}

/** The intervals that stand for the present. A silent node has none. */
export const present = ({ answers, intervals }: NodeHistory) =>
  answers ? intervals.slice(-presentIntervals) : []

/** The numerator and the denominator of a quantity, such as images and seconds. */
export type Ratio = (interval: Interval) => [number, number]

/** The weighted mean of a quantity. It may be undefined, as is the waiting time of an idle node. */
export function mean(intervals: Interval[], ratio: Ratio): number | undefined {
  let amount = 0
  let weight = 0
  for (const [numerator, denominator] of intervals.map(ratio)) {
    amount += numerator
    weight += denominator
  }
  return weight > 0 ? amount / weight : undefined
}

/**
 * Divides the last `period` seconds into bins, each with the intervals that overlap it. The bins
 * have fixed times, so that a chart keeps its shape while it moves.
 */
export function toBins(intervals: Interval[], period: number, now: number): Interval[][] {
  const width = Math.ceil(period / 120)
  const bins = Array.from({ length: Math.ceil(period / width) }, (): Interval[] => [])
  const first = Math.floor(now / width) - bins.length + 1
  const indexAt = (time: number) => Math.floor(time / width) - first
  for (const it of intervals) {
    for (let i = Math.max(indexAt(it.at - it.seconds), 0); i <= indexAt(it.at); i++) {
      bins[i]?.push(it)
    }
  }
  return bins
}

/** Rounds the top of a scale up to a number that is easy to read, for example 37 to 40. */
export function roundUp(value: number): number {
  const step = 10 ** Math.floor(Math.log10(value)) / 2
  return Math.ceil(value / step) * step
}
