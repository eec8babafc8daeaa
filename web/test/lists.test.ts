import { expect, test } from 'vitest'
import { href, parseRoute, toApiFilter } from '../src/app/route.ts'
import { setPlantZone } from '../src/i18n/time.ts'
import { toReviewItem } from '../src/state/item.ts'
import { matchesLocalFilter, queryOf, scopeOf } from '../src/state/lists.ts'
import { result } from './fixtures.ts'

test('any serial survives a link, and an unescaped plus stays one', () => {
  for (const serial of ['A+B c', '50%&x=#?/', '板 7']) {
    expect(parseRoute(href('results', { serial, lot: '' })).params).toEqual({ serial })
  }
  expect(parseRoute('#?from=2026-01-01T08:00:00+08:00')).toMatchObject({
    view: 'queue',
    params: { from: '2026-01-01T08:00:00+08:00' },
  })
  expect(`${queryOf(scopeOf(parseRoute('#held?class=short&verdict=FAIL,REVIEW')))}`).toBe(
    'defect_class=short&verdict=FAIL&verdict=REVIEW&held=true&ascending=true',
  )
})

test('the interlock filter goes to the node, and also sorts out what the stream brings', () => {
  const stopped = toReviewItem(result('a', 1, 0, { stopped: true }))
  const clear = toReviewItem(result('b', 2, 1))
  const select = (interlock: string) => [
    `${toApiFilter({ interlock })}`,
    ...[stopped, clear].filter((it) => matchesLocalFilter(it, { interlock })).map((it) => it.id),
  ]
  expect(select('stopped')).toEqual(['stopped=true', 'a'])
  expect(select('clear')).toEqual(['stopped=false', 'b'])
})

test("a day is the plant's, also where the clocks change", () => {
  setPlantZone('Europe/Berlin')
  expect([...toApiFilter({ day: '2026-03-29' }).values()]).toEqual([
    '2026-03-28T23:00:00.000Z',
    '2026-03-29T22:00:00.000Z',
  ])
})

test('a bulk decision makes no false call', () => {
  const passed = (bulk: string) =>
    toReviewItem(
      result('a', 1, 1, {
        dispositions: [
          {
            id: 'w',
            kind: 'DISPOSITION_KIND_JUDGED_GOOD',
            judgement: 0,
            defectId: 0,
            operator: 'Li',
            comment: '',
            at: null,
            withdrawnId: '',
            class: '',
            classNumber: 0,
            code: '',
            box: null,
            bulkId: bulk,
            blind: false,
            revision: '0',
          },
        ],
      }),
    )
  const found = (bulk: string) =>
    ['real', 'false_call', 'escape', 'undecided'].filter((decision) =>
      matchesLocalFilter(passed(bulk), { decision }),
    )
  expect([found(''), found('b')]).toEqual([['false_call'], ['undecided']])
})

test("an area holds a defect's centre", () =>
  expect(
    ['0.1,0,0.2,0.1', '0.2,0,1,1', 'x'].map((area) =>
      matchesLocalFilter(toReviewItem(result('a', 1)), { area }),
    ),
  ).toEqual([true, false, false]))
