import { expect, test } from 'vitest'
import { toolIn } from '../src/console/products/editor/firstRecipe.ts'
import * as rules from '../src/console/products/editor/objects/rules.ts'
import * as recipes from '../src/console/products/editor/recipe.ts'
import { findLabel, sortedRegions } from '../src/console/products/editor/tools/sort/classes.ts'
import { toggleObject } from '../src/console/teach/BoxEditor.tsx'

const finderAlone = `name: wheels
image: {size: [640, 480]}
regions:
  - {name: belt, tool: find, box: [0, 0, 640, 480]}
tools:
  find: {count: {find_only: true, min_area_px: 900}}
`
const box = (x1: number, y1: number, x2: number, y2: number) => ({ x1, y1, x2, y2 })
const proposed = `tools:
  surface: {model: any, classes: {"*": {review_at: 0.5}}}
  kind: {model: any, sort: []}
  model: {model: "", classes: {"*": {review_at: 0.5}}}
`
const parse = (yaml: string) => recipes.parseRecipe(yaml)!
const first = (yaml: string) => recipes.shapesOf(parse(yaml))[0]
const withCheck = (yaml: string, card: string) =>
  rules.addObjectCheck(
    yaml,
    first(yaml),
    toolIn(proposed, card),
    { of: 'objects', max: 10, margin_px: 5 },
    [],
  )

test('the check of the objects follows its finder when that is renamed or removed', () => {
  expect(rules.idleFinders(parse(finderAlone))).toEqual(['belt'])
  const renamed = recipes.renameCheck(withCheck(finderAlone, 'surface'), ['regions', 0], 'tray')
  expect(rules.idleFinders(parse(renamed))).toEqual([])
  expect(parse(renamed)).toHaveProperty('regions.1.each', { of: 'tray', max: 10, margin_px: 5 })
  expect(Object.keys(parse(recipes.removeShape(renamed, first(renamed))))).toEqual([
    'name',
    'image',
  ])
})

test('a detector that hands its boxes on no longer calls them, but still counts them', () => {
  const detector = finderAlone.replace(
    /\{count: .*/,
    '{model: yolox, classes: {screw: {expect: 4}, "*": {review_at: 0.5}}}',
  )
  expect(parse(withCheck(detector, 'model'))).toHaveProperty('tools.find.classes', {
    screw: { expect: 4 },
    '*': { ignore: true },
  })
})

test('a model is outdated by another margin, but not by the sizes that teaching has measured', () => {
  const yaml = withCheck(finderAlone, 'surface')
  const taught = yaml.replace('max: 10', 'max: 99, size_px: [120, 120], max_length_px: 130')
  const measured = rules.withMeasuredSizes(yaml, taught)
  const crops = (text: string) => recipes.cropsOf({ yaml: text, templates: [] })['wheels-surface']
  expect(parse(measured)).toMatchObject({
    regions: [{}, { each: { max: 10, size_px: [120, 120], max_length_px: 130 } }],
  })
  expect(crops(measured)).toBe(crops(yaml))
  expect(crops(yaml.replace('margin_px: 5', 'margin_px: 9'))).not.toBe(crops(yaml))
})

test('of two slanted objects whose boxes overlap, only one has the label and the mark', () => {
  const boxes = [box(0, 0, 100, 100), box(10, 10, 110, 110)]
  const objects = { kind: boxes.map((it) => ({ box: it })) }
  const regions = sortedRegions(parse(withCheck(finderAlone, 'kind')), '', objects)
  const crop = box(9, 9, 110, 110)
  const label = { region: 'kind', crop, name: 'screw', number: 1, fails: false, object: true }
  expect(regions.map((it) => findLabel([label], it, regions))).toEqual([undefined, label])

  const marked = toggleObject([], boxes, { x: 70, y: 70 })
  expect(marked).toEqual([boxes[1]])
  expect(toggleObject(marked, boxes, { x: 30, y: 30 })).toEqual([boxes[1], boxes[0]])
  expect(toggleObject(marked, boxes, { x: 105, y: 105 })).toEqual([])
  expect(toggleObject(marked, boxes, { x: 200, y: 200 })).toEqual(marked)
})

test('a range can be typed with one end, and removed again', () => {
  const yaml = withCheck(finderAlone, 'model')
  const entry = ['regions', 1, 'each', 'ranges', 0]
  const typed = rules.setRange(yaml, entry, 'area_px', [500, undefined])
  expect(parse(typed)).toHaveProperty('regions.1.each.ranges', [{ area_px: [500, 1e9] }])
  expect(rules.rangeOf(parse(typed), entry, 'area_px')).toEqual([500, undefined])
  expect(parse(rules.withMeasuredSizes(yaml, typed))).toEqual(parse(typed))
  expect(parse(rules.setRange(typed, entry, 'area_px', [undefined, undefined]))).toEqual(
    parse(yaml),
  )
})
