// The ordered list of review items. Pure functions.
import type { ReviewItem } from './item.ts'

export interface Queue {
  /** Oldest first, unless newestFirst is set. Decided items stay until the list is loaded again. */
  items: ReviewItem[]
  /** New items. They join the list when the operator asks, so that nothing moves on the screen. */
  arrivals: ReviewItem[]
  /** The node has more results than were fetched. */
  hasMore: boolean
  newestFirst?: boolean
}

export interface Page {
  items: ReviewItem[]
  hasMore: boolean
}

export const emptyQueue: Queue = { items: [], arrivals: [], hasMore: false }

export const comparator = (queue: Queue) => (a: ReviewItem, b: ReviewItem) => {
  const byAge = a.received - b.received || (a.id < b.id ? -1 : 1)
  return queue.newestFirst ? -byAge : byAge
}

export const findItem = (queue: Queue, id: string) => queue.items.find((item) => item.id === id)

/**
 * Merges a reloaded first page. Listed items are updated, and new ones become arrivals unless the list is empty.
 * An item that the page lacks may have changed, so it stays only if keep accepts it.
 */
export function mergeFirstPage(
  queue: Queue,
  page: Page,
  keep: (item: ReviewItem) => boolean,
): Queue {
  const fresh = new Map(page.items.map((item) => [item.id, item]))
  const items = queue.items.flatMap((item) => fresh.get(item.id) ?? (keep(item) ? item : []))
  const listed = new Set(items.map((item) => item.id))
  const arrivals = page.items.filter((item) => !listed.has(item.id))

  const merged = { ...queue, items, arrivals, hasMore: page.hasMore }
  return items.length > 0 ? merged : acceptArrivals(merged)
}

export function acceptArrivals(queue: Queue): Queue {
  return { ...queue, items: insertSorted(queue, queue.arrivals), arrivals: [] }
}

/** Adds a later page. Listed items take its state: a decision may have been undone while the stream was down. */
export function appendPage(queue: Queue, page: Page): Queue {
  const fresh = new Map(page.items.map((item) => [item.id, item]))
  return {
    ...queue,
    items: insertSorted(queue, page.items).map((item) => fresh.get(item.id) ?? item),
    arrivals: queue.arrivals.filter((item) => !fresh.has(item.id)),
    hasMore: page.hasMore,
  }
}

/** Inserts an item, or replaces the one with its id. */
export function upsert(queue: Queue, item: ReviewItem): Queue {
  const items = findItem(queue, item.id)
    ? queue.items.map((other) => (other.id === item.id ? item : other))
    : insertSorted(queue, [item])
  return { ...queue, items, arrivals: queue.arrivals.filter((other) => other.id !== item.id) }
}

function insertSorted(queue: Queue, added: ReviewItem[]): ReviewItem[] {
  const listed = new Set(queue.items.map((item) => item.id))
  return [...queue.items, ...added.filter((item) => !listed.has(item.id))].sort(comparator(queue))
}

/** The first matching item after the one with this id. The search wraps around. */
export function findNext(
  queue: Queue,
  id: string,
  matches: (item: ReviewItem) => boolean,
): ReviewItem | undefined {
  const index = queue.items.findIndex((item) => item.id === id)
  const later = queue.items.slice(index + 1).find(matches)
  return later ?? queue.items.find((item) => item.id !== id && matches(item))
}
