// The queue: which boards wait, in which order, and where the operator is. Pure functions.
import type { Board } from './item.ts'

export interface Queue {
  /** Oldest first, for parts wait in that order. Boards that were decided here stay until the page is loaded again. */
  boards: Board[]
  /** Came, and waits until the operator asks for it: nothing moves while they look. */
  arrived: Board[]
  /** The node has more boards than were fetched. */
  more: boolean
  newestFirst?: boolean
}

export const empty: Queue = { boards: [], arrived: [], more: false }

export const order = (q: Queue) => (a: Board, b: Board) =>
  (a.received - b.received || (a.id < b.id ? -1 : 1)) * (q.newestFirst ? -1 : 1)

export interface Page {
  boards: Board[]
  more: boolean
}

/**
 * Takes in the first page of a list. Known results get their newest state, and new ones wait in arrived unless the list
 * is empty. Of those that the page lacks, only those stay that keep accepts: the others may have changed.
 */
export function refresh(q: Queue, page: Page, keep: (b: Board) => boolean): Queue {
  const fresh = new Map(page.boards.map((b) => [b.id, b]))
  const boards = q.boards.flatMap((b) => fresh.get(b.id) ?? (keep(b) ? b : []))
  const known = new Set(boards.map((b) => b.id))
  const next = {
    ...q,
    boards,
    arrived: page.boards.filter((b) => !known.has(b.id)),
    more: page.more,
  }
  return boards.length ? next : accept(next)
}

/** Puts what has arrived where it belongs by age. */
export const accept = (q: Queue): Queue => ({ ...q, boards: merged(q, q.arrived), arrived: [] })

/** Adds a later page. Known results take its state: a decision may have been undone while no events came. */
export function append(q: Queue, page: Page): Queue {
  const fresh = new Map(page.boards.map((b) => [b.id, b]))
  return {
    ...q,
    boards: merged(q, page.boards).map((b) => fresh.get(b.id) ?? b),
    arrived: q.arrived.filter((a) => !fresh.has(a.id)),
    more: page.more,
  }
}

/** Puts one board in, or its newer state in the place of the older. */
export const put = (q: Queue, b: Board): Queue => ({
  ...q,
  boards: q.boards.some((x) => x.id === b.id)
    ? q.boards.map((x) => (x.id === b.id ? b : x))
    : merged(q, [b]),
  arrived: q.arrived.filter((x) => x.id !== b.id),
})

function merged(q: Queue, more: Board[]): Board[] {
  const known = new Set(q.boards.map((b) => b.id))
  return [...q.boards, ...more.filter((b) => !known.has(b.id))].sort(order(q))
}

/** The next open board after the one with this id, from the top where none follows. */
export function nextOpen(q: Queue, id: string, isOpen: (b: Board) => boolean): Board | undefined {
  const at = q.boards.findIndex((b) => b.id === id)
  return q.boards.slice(at + 1).find(isOpen) ?? q.boards.find((b) => b.id !== id && isOpen(b))
}
