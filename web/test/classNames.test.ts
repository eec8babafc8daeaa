import { expect, test } from 'vitest'
import { parseRecipe } from '../src/console/products/editor/recipe.ts'
import { withRenamedClasses } from '../src/console/products/editor/tools/detector/classNames.ts'
import { unlimitedCounts } from '../src/console/products/editor/tools/detector/counts.ts'
import { withKeys } from '../src/console/products/editor/tools/sort/classes.ts'

const counting = (rest: string) => `
regions:
  - {name: tray, tool: parts, box: [0, 0, 9, 9]}
  - {name: each, tool: other, each: {of: tray, classes: [nut]}}
plc_values: [{region: tray, value: objects_nut}]
tools:
  parts: {model: m, detector: count, ${rest}}
`

test('renamed classes keep their limits, also if they swap their names', () => {
  const yaml = counting('classes: {nut: {expect: {min: 4, max: 8}}, bolt: {expect: 2}}')
  expect(
    parseRecipe(withRenamedClasses(yaml, 'parts', { nut: 'bolt', bolt: 'nut' })),
  ).toMatchObject({
    regions: [{}, { each: { classes: ['bolt'] } }],
    plc_values: [{ value: 'objects_bolt' }],
    tools: { parts: { classes: { bolt: { expect: { min: 4, max: 8 } }, nut: { expect: 2 } } } },
  })
})

test.each([
  ['classes: {nut: {ignore: true}}', ['parts']],
  ['classes: {nut: {ignore: true}, bolt: {expect: 0}}', []],
  ['classes: {nut: {ignore: true}}, objects: {total: 3}', []],
  ['classes: {"*": {ignore: true}}', []],
])('a count with %s lacks a limit in %j', (rules, lacking) => {
  expect(unlimitedCounts(parseRecipe(counting(rules))!)).toEqual(lacking)
})

test('the key of a class depends neither on what passes nor on the other classes', () => {
  const classes = [1, 3, 10, 36].map((number) => ({ name: '', number, pass: number > 1 }))
  expect(withKeys(classes).map(({ key }) => key)).toEqual(['1', '3', 'A', undefined])
})
