import { expect, test } from 'vitest'
import {
  activeDispositions,
  summarizeDecisions,
  toReviewItem,
  type Disposition,
  type DispositionKind,
} from '../src/state/item.ts'
import { needsReviewIn } from '../src/state/lists.ts'
import type { RegionResult, Result } from '../src/wire.gen.ts'
import { defect, judgement, recorded, result } from './fixtures.ts'

let nextID = 0
const disposition = (
  kind: DispositionKind,
  defectId = 0,
  more: Partial<Disposition> = {},
): Disposition => ({
  id: `w${nextID++}`,
  kind,
  judgement: 0,
  defectId,
  comment: '',
  withdrawnId: '',
  class: '',
  code: '',
  box: null,
  ...more,
})

test('a withdrawn disposition is inactive until its withdrawal is withdrawn', () => {
  const a = disposition('real', 1)
  const b = disposition('withdrawn', 0, { withdrawnId: a.id })
  const c = disposition('withdrawn', 0, { withdrawnId: b.id })
  expect(activeDispositions([a])).toEqual([a])
  expect(activeDispositions([a, b])).toEqual([])
  expect(activeDispositions([a, b, c])).toEqual([a])
})

test('an item is open until each defect has a disposition', () => {
  const item = toReviewItem(result('a', 0, 2))
  const first = disposition('false_call', 1)
  const second = disposition('false_call', 2)
  expect(summarizeDecisions(item, []).open).toBe(true)
  expect(summarizeDecisions(item, [first]).open).toBe(true)
  expect(summarizeDecisions(item, [first, second]).open).toBe(false)
  expect(
    summarizeDecisions(item, [
      first,
      second,
      disposition('withdrawn', 0, { withdrawnId: first.id }),
    ]),
  ).toMatchObject({
    open: true,
    defects: [undefined, second],
  })
})

test('a passed item is open only as a spot check', () => {
  const passed = (spotCheck: boolean) =>
    toReviewItem(
      result('a', 0, 0, {
        effective: { verdict: 'VERDICT_PASS', source: 'SOURCE_MODEL', reason: '' },
        judgements: [judgement([], { verdict: 'VERDICT_PASS', reason: '', spotCheck })],
      }),
    )
  expect(summarizeDecisions(passed(false), []).open).toBe(false)
  expect(summarizeDecisions(passed(true), []).open).toBe(true)
  for (const kind of ['judged_good', 'judged_bad', 'escape'] as const) {
    expect(summarizeDecisions(passed(true), [disposition(kind)]).open).toBe(false)
  }
})

test('an ejected item waits only for another cause than its failing defect', () => {
  const judgements = [judgement([defect(1)], { ejectOnly: true })]
  const waits = (more: Partial<Result>, ...pending: Disposition[]) =>
    needsReviewIn(
      'queue',
      summarizeDecisions(toReviewItem(result('a', 0, 1, { judgements, ...more })), pending),
    )
  const fallback = { verdict: 'VERDICT_FAIL', source: 'SOURCE_FALLBACK', reason: '' } as const
  expect(waits({})).toBe(false)
  expect(waits({}, disposition('contained'))).toBe(true)
  expect(waits({ announced: [{ ...fallback, at: null }] })).toBe(true)
  expect(waits({ judgements: [judgement([], fallback), ...judgements] })).toBe(true)
  const effective = { verdict: 'VERDICT_REVIEW', source: 'SOURCE_MODEL', reason: '' } as const
  expect(waits({ effective })).toBe(true)
})

test('a disposition on the whole item decides it', () => {
  const item = toReviewItem(result('a', 0, 7))
  for (const kind of ['judged_good', 'judged_bad', 'inconclusive'] as const) {
    expect(summarizeDecisions(item, [disposition(kind)]).open).toBe(false)
  }
})

test('a defect that a second judgement finds again is merged, and needs a disposition in both', () => {
  const again = judgement([defect(5, { box: { x1: 11, y1: 0, x2: 19, y2: 8 }, score: 0.95 })], {
    role: 'ROLE_DUPLICATE',
  })
  const rejudgement = judgement([defect(1), defect(2)], { role: 'ROLE_REJUDGE' })
  const item = toReviewItem(
    result('a', 0, 1, { judgements: [judgement([defect(1)]), rejudgement, again] }),
  )
  expect(item.defects).toHaveLength(1)
  expect(item.defects[0]).toMatchObject({
    score: 0.95,
    refs: [
      { judgement: 0, defectId: 1 },
      { judgement: 2, defectId: 5 },
    ],
  })
  expect(summarizeDecisions(item, [disposition('false_call', 1)]).open).toBe(true)
  expect(
    summarizeDecisions(item, [
      disposition('false_call', 1),
      disposition('false_call', 5, { judgement: 2 }),
    ]).open,
  ).toBe(false)
})

test('rotated boxes that cross are not merged, though they share their upright box', () => {
  const slanted = (left: number, right: number) => {
    const polygon = [
      { x: 10, y: left },
      { x: 18, y: right },
      { x: 18, y: right + 1 },
      { x: 10, y: left + 1 },
    ]
    return judgement([defect(1, { polygon })])
  }
  const judgements = [slanted(0, 7), slanted(7, 0), slanted(0, 7)]
  const item = toReviewItem(result('a', 0, 1, { judgements }))
  expect(item.defects.map((it) => it.refs.length)).toEqual([2, 1])
})

test('false calls alone do not pass an item that failed for another reason too', () => {
  const late = {
    verdict: 'VERDICT_UNDETERMINED',
    source: 'SOURCE_FALLBACK',
    reason: 'DEADLINE',
    at: null,
  } as const
  const item = toReviewItem(result('a', 0, 1, { announced: [late] }))
  expect(summarizeDecisions(item, [disposition('false_call', 1)]).open).toBe(true)
  expect(summarizeDecisions(item, [disposition('real', 1)]).open).toBe(false)
})

test("the node's verdict counts once all dispositions are recorded", () => {
  const falseCall = disposition('false_call', 1)
  const dispositions = [recorded(falseCall, 'o')]
  const open = toReviewItem(
    result('a', 0, 1, {
      dispositions,
      effective: { verdict: 'VERDICT_UNDETERMINED', source: 'SOURCE_RULE', reason: '' },
    }),
  )
  const closed = toReviewItem(
    result('a', 0, 1, {
      dispositions,
      effective: { verdict: 'VERDICT_PASS', source: 'SOURCE_OPERATOR', reason: '' },
    }),
  )
  expect([summarizeDecisions(open, []).open, summarizeDecisions(closed, []).open]).toEqual([
    true,
    false,
  ])
  expect(summarizeDecisions(closed, [falseCall]).open).toBe(false) // it is recorded, and still in the outbox
})

test('a containment reopens what was judged good, until its defects are decided or it is undone', () => {
  const good = disposition('judged_good')
  const hold = disposition('contained', 0, { judgement: 1 })
  const judgements = [judgement([]), judgement([defect(1)], { role: 'ROLE_REJUDGE' })]
  const itemWith = (...dispositions: Disposition[]) =>
    toReviewItem(
      result('a', 0, 0, { judgements, dispositions: dispositions.map((d) => recorded(d, 'anna')) }),
    )

  const held = itemWith(good, hold)
  expect(held.defects).toHaveLength(1)
  expect(summarizeDecisions(held, [])).toMatchObject({
    open: true,
    whole: undefined,
    holds: [{ id: hold.id }],
  })
  const dismissed = disposition('false_call', 1, { judgement: 1 })
  expect(summarizeDecisions(held, [dismissed])).toMatchObject({ open: false, holds: [] })

  const undone = itemWith(good, hold, disposition('withdrawn', 0, { withdrawnId: hold.id }))
  expect(undone.defects).toHaveLength(0)
  expect(summarizeDecisions(undone, []).open).toBe(false)
})

test('the defects of one object are decided together, and apart from those of other objects', () => {
  const objects = [1, 2].map((number) => ({
    number,
    box: { x1: 100 * number, y1: 0, x2: 100 * number + 90, y2: 90 },
    values: [],
  }))
  const wheel = { name: 'wheel', tool: 'surface', model: { name: 'm' }, values: [], objects }
  const on = (id: number, object: number) =>
    defect(id, { region: 'wheel', tool: 'surface', object })
  const regions = [wheel as unknown as RegionResult]
  const judgements = [judgement([on(1, 2), on(2, 1), on(3, 2)], { regions })]
  const item = toReviewItem(result('a', 1, 0, { judgements }))
  const steps = item.defects.map((it) => [it.object, it.box.x1, it.spots.length, it.refs.length])
  expect(steps).toEqual([
    [2, 200, 2, 2],
    [1, 100, 1, 1],
  ])

  const kinds = (...pending: Disposition[]) =>
    summarizeDecisions(item, pending).defects.map((it) => it?.kind)
  expect(kinds(disposition('false_call', 1))).toEqual([undefined, undefined])
  expect(kinds(disposition('false_call', 1), disposition('real', 3))).toEqual(['real', undefined])
})
