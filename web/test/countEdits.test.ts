import { expect, test } from 'vitest'
import { applyProposal } from '../src/console/products/editor/proposal.ts'
import { parseRecipe } from '../src/console/products/editor/recipe.ts'
import { allowAnyShape } from '../src/console/products/editor/tools/count/edits.ts'
import { setValue, valueAt } from '../src/console/products/editor/yamlEdit.ts'

const tool = ['tools', 'caps']
const count = [...tool, 'count']
const first = 'tools:\n  caps:\n    count: {object: dark, min: 10, max: 10, diameter_px: 100}\n'
const proposed = (min: number, max: number) =>
  applyProposal(first, count, { min_area_px: min, max_area_px: max, circularity: [0.9, 1] }, [
    'min_area_px',
    'max_area_px',
  ])
const accepted = (yaml: string) =>
  valueAt(parseRecipe(allowAnyShape(yaml, tool)), count) as Record<string, number>

test('accepting any shape removes the diameter and the limits of the shape', () => {
  expect(accepted(proposed(7000, 11000))).toEqual({
    object: 'dark',
    min: 10,
    max: 10,
    min_area_px: 7000,
    max_area_px: 11000,
    circularity: 'any',
  })
})

test('areas that followed the diameter are stated', () => {
  expect(accepted(first)).toMatchObject({ min_area_px: 6283, max_area_px: 10052 })
})

test('proposed areas are narrowed, so that two objects cannot pass as one', () => {
  // The proposal adds 15 % to each side of the template's objects, which have 7000 to 13000 px² here.
  const { min_area_px: min, max_area_px: max } = accepted(proposed(5950, 14950))
  expect(max).toBeLessThan(2 * min)
  expect(min).toBeLessThanOrEqual(7000)
  expect(max).toBeGreaterThanOrEqual(13000)
})

test('a typed area stays, and the node then explains the conflict', () => {
  const typed = setValue(proposed(5950, 14950), [...count, 'max_area_px'], 20000)
  expect(accepted(typed)).toMatchObject({ min_area_px: 5950, max_area_px: 20000 })
})
