// How limits from many images get into a recipe, and how a fault gets the plant's name.
import { expect, test } from 'vitest'
import { applyLimits } from '../src/console/products/editor/limits/apply.ts'
import { applyProposal, isProposed, unmark } from '../src/console/products/editor/proposal.ts'
import { parseRecipe } from '../src/console/products/editor/recipe.ts'
import gauge from '../src/console/products/editor/tools/gauge/index.tsx'
import { valueAt } from '../src/console/products/editor/yamlEdit.ts'
import { faultName, faultNames } from '../src/state/faults.ts'
import type { ProposedLimits, Recipe } from '../src/wire.gen.ts'

const settings = ['tools', 'gap', 'gauge']
const grey = [...settings, 'from', 'grey_inside']
const proposed = applyProposal(
  'tools:\n  gap:\n    gauge: {nominal: 5, from: {shape: edge}}\n    origin: file\n',
  settings,
  { from: { grey_inside: [10, 50] } },
  gauge.proposed,
)

test('typing one end of a range leaves the other end proposed', () => {
  const recipe = parseRecipe(unmark(proposed, [...grey, 0]))!
  expect([0, 1].map((end) => isProposed(recipe, [...grey, end]))).toEqual([false, true])
})

test.each([
  [{ images: [0] }, 'L/S/a'],
  [{ images: [0, 1] }, ['L/S/a', 'L/S/b']],
  [{ images: [0], keepsConstants: true }, ['file', 'L/S/a']],
  [{ images: [0], takesConstants: false }, 'file'],
])('limits with %j have the origin %j', (more, origin) => {
  const limits: ProposedLimits = {
    ...{ tool: 'gap', settings: { 'from.grey_inside.1': 90 }, tooFew: false, conflicts: false },
    ...{ takesConstants: true, keepsConstants: false },
    ...more,
  }
  const recipe = parseRecipe(applyLimits(proposed, limits, ['L/S/a', 'L/S/b']))!
  expect(valueAt(recipe, grey)).toEqual([10, 90])
  expect(isProposed(recipe, grey)).toBe(true)
  expect(valueAt(recipe, ['tools', 'gap', 'origin'])).toEqual(origin)
})

test('a name belongs to one fault of one check', () => {
  const faults = {
    too_high: { labels: { en: 'Overfilled', 'zh-CN': '过满' } },
    not_found: { labels: { 'zh-CN': '空瓶' } },
  }
  const recipe = {
    regions: ['level', 'label'].map((name) => ({ name, tool: name })),
    tools: {
      level: { kind: 'gauge', namedValues: ['position'], faults },
      label: { kind: 'gauge' },
    },
  } as unknown as Recipe
  expect(faultName(recipe, 'above_limit level/position', 'zh', 'level')).toBe('过满')
  expect(faultName(recipe, 'below_limit level/position', 'en', 'level')).toBe('')
  expect(faultName(recipe, 'above_limit level/deviation', 'en', 'level')).toBe('')
  expect(faultNames(recipe, 'edge_not_found level', 'en')).toEqual(['空瓶'])
  expect(faultNames(recipe, 'edge_not_found label', 'en')).toEqual([''])
})
