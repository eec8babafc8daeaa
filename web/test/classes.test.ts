import { expect, test } from 'vitest'
import { parseRecipe, toTools } from '../src/console/products/editor/recipe.ts'
import {
  classesOf,
  findLabel,
  folderClasses,
  newClasses,
  renameClass,
  sortedRegions,
} from '../src/console/products/editor/tools/sort/classes.ts'

const yaml = `name: plate
regions:
  - {name: seat, tool: kind, box: [0, 0, 9, 9], demand: screw, repeat: {columns: 2, pitch_px: [10, 0]}}
tools:
  kind: {model: plate, sort: [{name: screw, number: 1}, {name: hole, number: 4}]}
`
const crop = { x1: 10, y1: 0, x2: 19, y2: 9 }
const plug = { region: 'old-r1c2', crop, name: 'plug', number: 2, fails: false, object: false }

test('a new class gets an unused number, and fails unless it is named good', () => {
  const known = classesOf(parseRecipe(yaml)!, 'kind')
  expect(newClasses(['hole', 'rivet', 'plug', 'OK', 'rivet'], known, [plug], 6)).toEqual([
    { name: 'rivet', number: 7, pass: false },
    { name: 'plug', number: 2, pass: false },
    { name: 'OK', number: 8, pass: true },
  ])
  expect(folderClasses(['a/hole/day1/1.png', 'a/1.png', 'a/Unsure/day1/1.png'])).toEqual([
    'hole',
    '',
    '',
  ])
})

test('a demand follows its class, and a label follows its place', () => {
  const regions = sortedRegions(parseRecipe(renameClass(yaml, 'kind', 0, 'M4'))!, '')
  expect(regions[1]).toEqual({ name: 'seat-r1c2', tool: 'kind', demand: 'M4', crop })
  expect(regions.map((it) => findLabel([plug], it, regions))).toEqual([undefined, plug])
})

test('a classifier of the whole image keeps its region when a check is added', () => {
  const whole = 'name: a\nmodel: a\nsort: [{name: b, number: 1}]\nunsure: FAIL\n'
  const recipe = parseRecipe(toTools(whole, { width: 9, height: 9 }))!
  expect(sortedRegions(recipe, '')).toMatchObject([{ name: 'image', tool: 'kind' }])
  expect(recipe).toHaveProperty('tools.kind.unsure', 'FAIL')
})
