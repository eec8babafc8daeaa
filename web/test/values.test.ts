import { expect, test } from 'vitest'
import { formatValues } from '../src/details/values.ts'
import { builtInLabel, textsFor } from '../src/i18n/index.ts'
import { toReviewItem } from '../src/state/item.ts'
import { kindOf } from '../src/state/kind.ts'
import { matchesLocalFilter, queryOf } from '../src/state/lists.ts'
import type { ToolValue } from '../src/wire.gen.ts'
import { defect, judgement, result } from './fixtures.ts'

const t = textsFor('en')
const value = (fields: Partial<ToolValue>) => ({ name: 'gap', unit: '', text: '', ...fields })

test('zero is a number and a limit', () => {
  expect(formatValues([value({ number: 0, unit: 'mm', min: -1, max: 0 })], t)).toBe(
    '0 mm (limits -1 to 0)',
  )
  expect(formatValues([value({ number: 2, min: 0 })], t)).toBe('2 (minimum 0)')
})

test('several values have their names', () => {
  const values = [value({ number: 2, max: 3 }), value({ name: 'date', text: '0612' })]
  expect(formatValues(values, t)).toBe('gap 2 (maximum 3), date 0612')
})

/** A result with one judgement for each of these failed values, all in the same box. */
function failing(...names: string[]) {
  const where = { class: 'above_limit', tool: 'across', region: 'rim' }
  const judgements = names.map((name) =>
    judgement([defect(1, { ...where, value: value({ name }) })]),
  )
  return toReviewItem(result('a', 0, 1, { judgements }))
}

test('two values in one box are two defects, each with its name', () => {
  const { defects } = failing('diameter', 'deviation', 'diameter')
  expect(defects.map((it) => builtInLabel(kindOf(it), t))).toEqual([
    'Diameter above the limit (rim)',
    'Edge deviation above the limit (rim)',
  ])
})

test('a bar of the Pareto chart lists only its own value', () => {
  const filter = { class: 'above_limit rim/diameter' }
  expect(queryOf({ list: 'results', filter }).get('defect_class')).toBe('above_limit')
  expect(matchesLocalFilter(failing('diameter'), filter)).toBe(true)
  expect(matchesLocalFilter(failing('deviation'), filter)).toBe(false)
})
