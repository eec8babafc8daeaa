import { expect, test } from 'vitest'
import { toBoard } from '../src/state/item.ts'
import { entryOf, rowsOf, selectAll, tileKey, wasShown } from '../src/grid/selection.ts'
import { colourise } from '../src/viewer/colormap.ts'
import { matches, queryOf, scopeOf } from '../src/state/lists.ts'
import { apiFilter, href, parseRoute } from '../src/app/route.ts'
import { textsFor } from '../src/i18n/en.ts'
import { result } from './fixtures.ts'

test('any serial survives a link, and an unescaped plus stays one', () => {
  for (const serial of ['A+B c', '50%&x=#?/', '板 7'])
    expect(parseRoute(href('results', { serial, lot: '' })).params).toEqual({ serial })
  expect(parseRoute('#?from=2026-01-01T08:00:00+08:00')).toMatchObject({
    view: 'queue',
    params: { from: '2026-01-01T08:00:00+08:00' },
  })
  expect(`${queryOf(scopeOf(parseRoute('#held?class=short&verdict=FAIL,REVIEW')))}`).toBe(
    'defect_class=short&verdict=FAIL&verdict=REVIEW&held=true&ascending=true',
  )
})

test('a day is local, also where the clocks change', () => {
  process.env.TZ = 'Europe/Berlin'
  expect([...apiFilter({ day: '2026-03-29' }).values()]).toEqual([
    '2026-03-28T23:00:00.000Z',
    '2026-03-29T22:00:00.000Z',
  ])
})

test('a bulk decision makes no false call', () => {
  const passed = (bulk: string) =>
    toBoard(
      result('a', 1, 1, {
        dispositions: [
          {
            id: 'w',
            kind: 'judged_good',
            judgement: 0,
            defectId: 0,
            operator: 'Li',
            comment: '',
            at: null,
            of: '',
            class: '',
            code: '',
            box: null,
            bulk,
          },
        ],
      }),
    )
  const found = (bulk: string) =>
    ['real', 'false_call', 'escape', 'undecided'].filter((decision) =>
      matches(passed(bulk), { decision }),
    )
  expect([found(''), found('b')]).toEqual([['false_call'], ['undecided']])
})

test("an area holds a defect's centre", () =>
  expect(
    ['0.1,0,0.2,0.1', '0.2,0,1,1', 'x'].map((area) => matches(toBoard(result('a', 1)), { area })),
  ).toEqual([true, false, false]))

test('a part was shown when each defect of that revision was', () => {
  const seen = new Set([tileKey('a', '1', 0), tileKey('a', '1', 1)])
  const all = [
    result('a', 1, 2),
    result('a', 1, 3),
    result('a', 1, 2, { revision: '2' }),
    result('a', 1, 0),
  ].map(toBoard)
  expect(all.map((b) => wasShown(seen, entryOf(b)))).toEqual([true, false, false, false])
  expect(rowsOf(all, 3).map((row) => row.length)).toEqual([1, 1, 2])
})

test("the tiles of an image that may be another part's do not show enough", () => {
  const r = result('a', 1, 1)
  r.judgements.push({
    ...r.judgements[0],
    source: 'SOURCE_RULE',
    verdict: 'VERDICT_UNDETERMINED',
    defects: [],
  })
  expect(wasShown(new Set([tileKey('a', '1', 0)]), entryOf(toBoard(r)))).toBe(false)
})

test('all pages are selected', async () => {
  const list = async (_: unknown, __: number, cursor: string) => ({
    results: [result(cursor || 'a', 1)],
    nextPageToken: cursor ? '' : 'b',
    left: 2,
  })
  expect([...(await selectAll({ list }, { list: 'queue', filter: {} })).keys()]).toEqual(['a', 'b'])
})

test('heat differs from white and from black, and none is clear', () => {
  for (const grey of [0, 180, 220, 255]) {
    const pixel = Uint8ClampedArray.of(grey, grey, grey, 255)
    colourise(pixel)
    expect(pixel[3]).toBe(grey && 255)
    expect(Math.max(...pixel.slice(0, 3)) - Math.min(...pixel.slice(0, 3))).toBeGreaterThan(180)
  }
})

test('only a recipe calls a part a board', () => {
  const all = (language: 'en' | 'zh', noun?: Record<string, string>) =>
    Object.values(textsFor(language, noun))
      .map((v) =>
        typeof v === 'function' ? (v as (...a: unknown[]) => string)(2, 2) : JSON.stringify(v),
      )
      .join()
  expect(all('en') + all('zh', { en: 'board' })).not.toMatch(/board|板/i)
  expect([
    textsFor('en', { en: 'lid' }).judged_good,
    textsFor('zh', { 'zh-CN': '板' }).board,
  ]).toEqual(['Whole lid good', '当前板'])
})
