import { expect, test } from 'vitest'
import { classChoices } from '../src/state/rules.ts'
import { withKeys } from '../src/state/sortChoices.ts'

const recipe = { classes: {}, tools: {} }

test("a taught product's classes keep their keys when every defect has a name", () => {
  const offered = ['scratch', 'dent', 'crack', 'stain', 'burr']
  expect(classChoices(recipe, ['anomaly', 'burr', 'dent'], true)).toEqual(offered)
  expect(classChoices(recipe, ['burr', 'dent'], true)).toEqual(offered)
  expect(classChoices(recipe, ['burr', 'missing'], false)).toEqual(['burr'])
})

test('a class that passes has a letter, and a class that fails has a digit', () => {
  const classes = [{ name: 'bent' }, { name: 'red', pass: true }, { name: 'blue', pass: true }]
  const keys = (demand?: string) => withKeys(classes, demand).map((it) => it.key)
  expect(keys()).toEqual(['1', 'R', 'T'])
  expect(keys('blue')).toEqual(['1', '2', 'R'])
  const many = Array.from({ length: 10 }, (_, i) => ({ name: `fault ${i}` }))
  expect(withKeys(many).at(-1)!.key).toBeUndefined()
})
