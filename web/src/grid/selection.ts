// What the grid lays out and selects.
import type { ApiClient } from '../api/client.ts'
import { toLocalTime } from '../i18n/time.ts'
import { toReviewItem, type ReviewItem } from '../state/item.ts'
import { matchesLocalFilter, queryOf, type Scope } from '../state/lists.ts'

/** A card shows at most this many defects. A part with more never counts as shown. */
export const maxTiles = 24

/** By result id: the state that was selected. The node skips a result that has changed since. */
export type Selection = Map<
  string,
  { name: string; revision: string; defects: number; explainedByDefects: boolean }
>

export const toSelectionEntry = (item: ReviewItem) =>
  [
    item.id,
    {
      name: item.result.frame?.serial || toLocalTime(item.received).replace('T', ' '),
      revision: item.result.revision,
      defects: item.defects.length,
      explainedByDefects: item.explainedByDefects,
    },
  ] as const

export const tileKey = (id: string, revision: string, defect: number) =>
  `${id} ${revision} ${defect}`

/**
 * Whether every reason to stop a result was on the screen. A thumbnail of a whole part shows too little to pass it,
 * and no tile shows that the image was refused or may be another part's.
 */
export const wasShown = (
  seen: Set<string>,
  [id, { revision, defects, explainedByDefects }]: ReturnType<typeof toSelectionEntry>,
) =>
  explainedByDefects &&
  defects > 0 &&
  Array.from({ length: defects }).every((_, i) => seen.has(tileKey(id, revision, i)))

/** The columns that a card takes: one for each defect. */
export const columnSpan = (item: ReviewItem, columns: number) =>
  Math.max(1, Math.min(item.defects.length, columns))

/** Next-fit packing: a card that does not fit starts a new row. */
export function packRows(items: ReviewItem[], columns: number): ReviewItem[][] {
  const rows: ReviewItem[][] = []
  let freeColumns = 0
  for (const item of items) {
    if (columnSpan(item, columns) > freeColumns) {
      rows.push([])
      freeColumns = columns
    }
    rows.at(-1)!.push(item)
    freeColumns -= columnSpan(item, columns)
  }
  return rows
}

/** Every result of a list, on all its pages. What arrives afterwards is not selected. */
export async function selectAll(
  apiClient: Pick<ApiClient, 'listResults'>,
  scope: Scope,
): Promise<Selection> {
  const all: Selection = new Map()
  let pageToken = ''
  do {
    const page = await apiClient.listResults(queryOf(scope), 1000, pageToken)
    for (const item of page.results.map(toReviewItem)) {
      if (matchesLocalFilter(item, scope.filter)) all.set(...toSelectionEntry(item))
    }
    pageToken = page.nextPageToken
  } while (pageToken)
  return all
}
