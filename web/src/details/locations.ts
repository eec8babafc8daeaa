// The same place on other boards: a defect that comes back there is the line's fault and not the board's. Pure
// functions.
import { overlap, toBoard, type Board } from '../state/item.ts'
import type { Box, Result } from '../wire.ts'

export interface Place {
  board: Board
  /** Where the place lies on that board's picture. */
  box: Box
  /** Something is called there as well. */
  called: boolean
}

const shift = (r: Result) => {
  const facts = r.judgements.find((j) => j.facts?.aligned)?.facts
  return { x: facts?.shiftX ?? 0, y: facts?.shiftY ?? 0 }
}

/** Whether a result shows what r shows: the same side of the same product in the same size. */
const alike = (r: Result, other: Result) =>
  r.id !== other.id &&
  r.frame?.view === other.frame?.view &&
  r.frame?.reference === other.frame?.reference &&
  r.frame?.recipe === other.frame?.recipe &&
  r.image?.width === other.image?.width &&
  r.image?.height === other.image?.height

/** The place of a box on the first six of the results that show the same, each board having lain a little differently under the camera. */
export function places(r: Result, box: Box, others: Result[]): Place[] {
  const here = shift(r)
  return others
    .filter((o) => alike(r, o))
    .slice(0, 6)
    .map((o) => {
      const there = shift(o),
        x = there.x - here.x,
        y = there.y - here.y
      const moved = { x1: box.x1 + x, y1: box.y1 + y, x2: box.x2 + x, y2: box.y2 + y },
        board = toBoard(o)
      return { board, box: moved, called: board.calls.some((c) => overlap(c.box, moved) > 0.1) }
    })
}
