// The queue: which boards wait, in which order, and where the operator is. Pure functions.
import type { Board } from './board.ts'

export interface Queue {
  /** Oldest first, for parts wait in that order. Boards that were decided here stay until the page is loaded again. */
  boards: Board[]
  /** Came, and waits until the operator asks for it: nothing moves while they look. */
  arrived: Board[]
  /** The node has more boards than were fetched. */
  more: boolean
}

export const empty: Queue = { boards: [], arrived: [], more: false }

const oldestFirst = (a: Board, b: Board) => a.received - b.received || (a.id < b.id ? -1 : 1)

/** A page of open boards, the oldest that the node has. */
export interface Page { boards: Board[]; more: boolean }

/**
 * Takes in what the node says is open. Known boards get their newest state, new ones wait in arrived, unless nothing is open
 * here: then nobody's eyes are on a board. What lies behind the last fetched board is left for append.
 */
export function refresh(q: Queue, page: Page, isOpen: (b: Board) => boolean): Queue {
  const fresh = new Map(page.boards.map(b => [b.id, b]))
  const boards = q.boards.map(b => fresh.get(b.id) ?? b)
  const known = new Set(boards.map(b => b.id))
  const last = boards.at(-1)
  const behind = (b: Board) => q.more && last !== undefined && oldestFirst(last, b) < 0
  const arrived = page.boards.filter(b => !known.has(b.id) && !behind(b))
  const next = { boards, arrived, more: q.more || page.more }
  return boards.some(isOpen) ? next : accept(next)
}

/** Open boards here that the node no longer names, though it names later ones: somebody else decided them. */
export function vanished(q: Queue, page: Page, isOpen: (b: Board) => boolean): Board[] {
  const named = new Set(page.boards.map(b => b.id)), last = page.boards.at(-1)
  return q.boards.filter(b => isOpen(b) && !named.has(b.id) && (!page.more || (last !== undefined && oldestFirst(b, last) < 0)))
}

/** Puts what has arrived where it belongs by age. */
export const accept = (q: Queue): Queue => ({ ...q, boards: merged(q.boards, q.arrived), arrived: [] })

/** Adds the boards behind the last one. */
export const append = (q: Queue, page: Page): Queue => ({ ...q, boards: merged(q.boards, page.boards), more: page.more })

/** Puts one board in, or its newer state in the place of the older. */
export const put = (q: Queue, b: Board): Queue => ({
  ...q,
  boards: q.boards.some(x => x.id === b.id) ? q.boards.map(x => (x.id === b.id ? b : x)) : merged(q.boards, [b]),
  arrived: q.arrived.filter(x => x.id !== b.id),
})

function merged(boards: Board[], more: Board[]): Board[] {
  const known = new Set(boards.map(b => b.id))
  return [...boards, ...more.filter(b => !known.has(b.id))].sort(oldestFirst)
}

/** The next open board after the one with this id, from the top where none follows. */
export function nextOpen(q: Queue, id: string, isOpen: (b: Board) => boolean): Board | undefined {
  const at = q.boards.findIndex(b => b.id === id)
  return q.boards.slice(at + 1).find(isOpen) ?? q.boards.find(b => b.id !== id && isOpen(b))
}
