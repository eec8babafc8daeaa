import { expect, test } from 'vitest'
import { causeLabel, causeOf, describeCause, describeDefect } from '../src/details/explanation.ts'
import { textsFor } from '../src/i18n/index.ts'
import { guards } from '../src/problems/i18n/guards.en.ts'
import { remedyOf } from '../src/problems/remedies.ts'
import type { Defect, Judgement } from '../src/wire.gen.ts'
import { defect, judgement, result } from './fixtures.ts'

const t = textsFor('en')
const problem = (code: string, params = {}) => ({ code, params, subject: '', text: '' })

test.each<[Partial<Judgement>, RegExp]>([
  [
    { cause: problem('TOO_DARK', { value: '12', limit: '60' }) },
    /too dark: brightness 12, limit 60/,
  ],
  [{ cause: problem('NO_CLEAR_EDGE', { region: 'bore' }) }, /^bore: No clear edge/],
  [{ cause: problem('OF_A_LATER_VERSION'), detail: 'its text' }, /^its text$/],
  [{ cause: problem('NOT_LOCATED', { guard: 'LOCATE_FLIPPED' }) }, /Turn it over/],
  [{ cause: problem('NOT_LOCATED', { guard: 'OF_A_LATER_VERSION' }) }, /was not located/],
  [{ cause: problem('NOT_LOCATED') }, /was not located/],
  [{ reason: 'DEADLINE' }, /not judged in time/],
  [{ reason: 'DEFECT' }, /^none$/],
  [{ reason: 'DEADLINE', role: 'ROLE_REJUDGE' }, /^none$/],
])('the cause of %j', (fields, want) => {
  const cause = causeOf(result('a', 0, 0, { judgements: [judgement([], fields)] }))
  expect(cause ? describeCause(cause, t, 'en') : 'none').toMatch(want)
})

test.each(['en', 'zh'] as const)('each guard has its own sentence and label in %s', (language) => {
  const words = textsFor(language)
  const causes = ['', ...Object.keys(guards)].map((guard) => problem('NOT_LOCATED', { guard }))
  expect(new Set(causes.map((it) => describeCause(it, words, language))).size).toBe(causes.length)
  expect(new Set(causes.map((it) => causeLabel(it, words))).size).toBe(causes.length)
})

test('the link follows the guard', () => {
  const placeOf = (guard: string) =>
    remedyOf(problem('NOT_LOCATED', { guard, recipe: 'lid', station: 'L/S' }))?.place
  expect(['LOCATE_CUT_OFF', 'LOCATE_AMBIGUOUS'].map(placeOf)).toEqual(['station', 'checks'])
})

test('a defect names its check, its value and the limit that it has crossed', () => {
  const describe = (fields: Partial<Defect>) =>
    describeDefect(defect(1, { region: 'bore', ...fields }), t, (name) => name, 0.5)
  const value = { name: 'diameter', unit: 'mm', text: '', min: 18.9, max: 19.1 }
  expect(describe({ value: { ...value, number: 18 } })).toBe('bore: Diameter 18 mm, limit 18.9')
  expect(describe({ value: { ...value, number: 20 } })).toBe('bore: Diameter 20 mm, limit 19.1')
  expect(describe({ count: { class: 'pin', found: 3, expected: { min: 4, max: 4 } } })).toBe(
    'bore: pin (3 found, 4 expected)',
  )
  expect(describe({ region: '' })).toBe('short, score 0.90, threshold 0.50')
})
