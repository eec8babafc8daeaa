import { expect, test } from 'vitest'
import { said, standing, toBoard, type Kind, type Word } from '../src/state/item.ts'
import { defect, judgement, result } from './fixtures.ts'

let n = 0
const word = (kind: Kind, defectId = 0, more: Partial<Word> = {}): Word => ({
  id: `w${n++}`,
  kind,
  judgement: 0,
  defectId,
  comment: '',
  of: '',
  class: '',
  code: '',
  box: null,
  ...more,
})

test('a word that was taken back was never said, and stands again when that is taken back', () => {
  const a = word('real', 1),
    b = word('withdrawn', 0, { of: a.id }),
    c = word('withdrawn', 0, { of: b.id })
  expect(standing([a])).toEqual([a])
  expect(standing([a, b])).toEqual([])
  expect(standing([a, b, c])).toEqual([a])
})

test('a board is open until each defect has its word', () => {
  const b = toBoard(result('a', 0, 2))
  const first = word('false_call', 1),
    second = word('false_call', 2)
  expect(said(b, []).open).toBe(true)
  expect(said(b, [first]).open).toBe(true)
  expect(said(b, [first, second]).open).toBe(false)
  expect(said(b, [first, second, word('withdrawn', 0, { of: first.id })])).toMatchObject({
    open: true,
    calls: [undefined, second],
  })
})

test('a word on the whole board decides it', () => {
  const b = toBoard(result('a', 0, 7))
  for (const kind of ['judged_good', 'judged_bad', 'inconclusive'] as const)
    expect(said(b, [word(kind)]).open).toBe(false)
})

test('a defect that a second judgement finds again is one defect, and needs a word in both', () => {
  const again = judgement([defect(5, { box: { x1: 11, y1: 0, x2: 19, y2: 8 }, score: 0.95 })], {
    role: 'ROLE_DUPLICATE',
  })
  const shadow = judgement([defect(1), defect(2)], { role: 'ROLE_SHADOW' })
  const b = toBoard(result('a', 0, 1, { judgements: [judgement([defect(1)]), shadow, again] }))
  expect(b.calls).toHaveLength(1)
  expect(b.calls[0]).toMatchObject({
    score: 0.95,
    members: [
      { judgement: 0, defectId: 1 },
      { judgement: 2, defectId: 5 },
    ],
  })
  expect(said(b, [word('false_call', 1)]).open).toBe(true)
  expect(said(b, [word('false_call', 1), word('false_call', 5, { judgement: 2 })]).open).toBe(false)
})

test('where more than defects speaks against a board, false calls alone do not pass it', () => {
  const late = {
    verdict: 'VERDICT_UNDETERMINED',
    source: 'SOURCE_FALLBACK',
    reason: 'DEADLINE',
    at: null,
  }
  const b = toBoard(result('a', 0, 1, { announced: [late] }))
  expect(said(b, [word('false_call', 1)]).open).toBe(true)
  expect(said(b, [word('real', 1)]).open).toBe(false)
})

test("the node's verdict rules once it has all words", () => {
  const w = word('false_call', 1)
  const dispositions = [{ ...w, operator: 'o', at: null }]
  const open = toBoard(
    result('a', 0, 1, {
      dispositions,
      effective: { verdict: 'VERDICT_UNDETERMINED', source: 'SOURCE_RULE', reason: '' },
    }),
  )
  const closed = toBoard(
    result('a', 0, 1, {
      dispositions,
      effective: { verdict: 'VERDICT_PASS', source: 'SOURCE_OPERATOR', reason: '' },
    }),
  )
  expect([said(open, []).open, said(closed, []).open]).toEqual([true, false])
  expect(said(closed, [w]).open).toBe(false) // its answer came, and the word is still kept here
})
