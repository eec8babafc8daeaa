import { expect, test } from 'vitest'
import { packRows, selectAll, tileKey, toSelectionEntry, wasShown } from '../src/grid/selection.ts'
import { toReviewItem } from '../src/state/item.ts'
import { result } from './fixtures.ts'

test('a part was shown when each defect of that revision was', () => {
  const seen = new Set([tileKey('a', '1', 0), tileKey('a', '1', 1)])
  const all = [
    result('a', 1, 2),
    result('a', 1, 3),
    result('a', 1, 2, { revision: '2' }),
    result('a', 1, 0),
  ].map(toReviewItem)
  expect(all.map((b) => wasShown(seen, toSelectionEntry(b)))).toEqual([true, false, false, false])
  expect(packRows(all, 3).map((row) => row.length)).toEqual([1, 1, 2])
})

test("the tiles of an image that may be another part's do not show enough", () => {
  const r = result('a', 1, 1)
  r.judgements.push({
    ...r.judgements[0],
    source: 'SOURCE_RULE',
    verdict: 'VERDICT_UNDETERMINED',
    defects: [],
  })
  expect(wasShown(new Set([tileKey('a', '1', 0)]), toSelectionEntry(toReviewItem(r)))).toBe(false)
})

test('all pages are selected', async () => {
  const listResults = async (_: unknown, __: number, pageToken: string) => ({
    results: [result(pageToken || 'a', 1)],
    nextPageToken: pageToken ? '' : 'b',
    totalSize: 2,
  })
  expect([...(await selectAll({ listResults }, { list: 'queue', filter: {} })).keys()]).toEqual([
    'a',
    'b',
  ])
})
