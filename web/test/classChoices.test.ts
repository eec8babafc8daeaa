import { expect, test } from 'vitest'
import { classChoices } from '../src/state/rules.ts'

const recipe = { classes: {}, tools: {} }

test("a taught product's classes keep their keys when every defect has a name", () => {
  const offered = ['scratch', 'dent', 'crack', 'stain', 'burr']
  expect(classChoices(recipe, ['anomaly', 'burr', 'dent'], true)).toEqual(offered)
  expect(classChoices(recipe, ['burr', 'dent'], true)).toEqual(offered)
  expect(classChoices(recipe, ['burr', 'missing'], false)).toEqual(['burr'])
})
