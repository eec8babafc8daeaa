import { expect, test } from 'vitest'
import { templateOf } from '../src/api/images.ts'
import { controlCharts, weakestPoint } from '../src/console/gauging/grr.ts'
import { explainVerdict } from '../src/details/explanation.ts'
import { barLayout, formatValues, isOutside } from '../src/details/values.ts'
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
    judgement([
      defect(1, { ...where, value: value({ name, number: 0.29, unit: 'mm', max: 0.08 }) }),
    ]),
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

test('a failed value is explained by its name, and by no threshold', () => {
  expect(explainVerdict(failing('deviation'), t)).toBe('rim: Edge deviation 0.29 mm, limit 0.08')
})

test('a mark is outside the passing range exactly if its value is, and stays on the bar', () => {
  for (const limits of [
    { min: -1, max: 2 },
    { min: 2, max: 2 },
    { min: 2 },
    { max: 0 },
    { max: -1 },
  ]) {
    for (const number of [-1e9, -1.0001, -1, 0, 1e-9, 2, 2.0001, 1e9]) {
      const shown = value({ number, ...limits })
      const { from, to, at } = barLayout(shown)
      expect(at < from || at > to, JSON.stringify(shown)).toBe(isOutside(shown))
      expect(Math.abs(at - 50)).toBeLessThan(50)
    }
  }
})

test('the only template serves a view of another name', () => {
  const seen = failing('diameter').result
  seen.frame = { ...seen.frame!, view: 'top', reference: '' }
  seen.judgements[0].recipe = { name: 'washer', revision: 1, digest: '' }
  expect(templateOf(seen, ['part'])?.url).toMatch(/part$/)
  expect(templateOf(seen, ['side', 'bottom'])).toBeUndefined()
  seen.judgements[0].reason = 'REFERENCE'
  expect(templateOf(seen, ['bottom'])).toBeUndefined()
})

test('the control limits of a Gauge R&R are those of the tables', () => {
  const three = controlCharts([
    [1, 2, 3],
    [4, 6, 8],
  ])
  expect(three.spreads.upper).toBeCloseTo(2.574 * 3)
  expect(three.means.lower).toBeCloseTo(4 - 1.023 * 3)
  // For 15 trials, A3 is 0.789, B3 is 0.428 and B4 is 1.572. These values have a standard deviation of 1.
  const many = controlCharts([Array.from({ length: 15 }, (_, i) => Math.sign(i - 7))])
  expect(many.means.upper).toBeCloseTo(0.789)
  expect(many.spreads.lower).toBeCloseTo(0.428)
  expect(many.spreads.upper).toBeCloseTo(1.572)
})

test('a Gauge R&R names what to improve', () => {
  const figures = { grr_of_total: 0.5, ev: 4, av: 3, interaction: 0 }
  expect(weakestPoint(figures)).toBe('repeatability')
  expect(weakestPoint({ ...figures, interaction: 4 })).toBe('reproducibility')
  expect(weakestPoint({ ...figures, grr_of_tolerance: 0.05 })).toBe('categories')
})
