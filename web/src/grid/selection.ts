// What the grid lays out and selects.
import { toBoard, type Board } from '../state/item.ts'
import { matches, queryOf, type Scope } from '../state/lists.ts'
import type { Node } from '../api/client.ts'

/** A card shows at most so many defects. A part with more never counts as shown. */
export const mostTiles = 24

/** By result id: the state that was selected. The node skips a result that has changed since. */
export type Selection = Map<string, { revision: string; calls: number; explained: boolean }>

export const entryOf = (b: Board) =>
  [b.id, { revision: b.result.revision, calls: b.calls.length, explained: b.explained }] as const

export const tileKey = (id: string, revision: string, call: number) => `${id} ${revision} ${call}`

/**
 * Whether all that speaks against a result was on the screen. A thumbnail of a whole part shows too little to pass it,
 * and no tile says that the image was refused or may be another part's.
 */
export const wasShown = (
  seen: Set<string>,
  [id, { revision, calls, explained }]: ReturnType<typeof entryOf>,
) =>
  explained &&
  calls > 0 &&
  Array.from({ length: calls }).every((_, i) => seen.has(tileKey(id, revision, i)))

/** The columns that a card takes: one for each defect. */
export const spanOf = (b: Board, columns: number) => Math.max(1, Math.min(b.calls.length, columns))

export function rowsOf(boards: Board[], columns: number): Board[][] {
  const rows: Board[][] = []
  let free = 0
  for (const b of boards) {
    if (spanOf(b, columns) > free) {
      rows.push([])
      free = columns
    }
    rows.at(-1)!.push(b)
    free -= spanOf(b, columns)
  }
  return rows
}

/** Every result of a list, on all its pages. What arrives afterwards is not selected. */
export async function selectAll(node: Pick<Node, 'list'>, scope: Scope): Promise<Selection> {
  const all: Selection = new Map()
  let cursor = ''
  do {
    const page = await node.list(queryOf(scope), 1000, cursor)
    for (const b of page.results.map(toBoard)) if (matches(b, scope.filter)) all.set(...entryOf(b))
    cursor = page.nextPageToken
  } while (cursor)
  return all
}
