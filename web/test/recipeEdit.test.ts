import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import * as recipes from '../src/console/products/editor/recipe.ts'
import { applyProposal, isProposed } from '../src/console/products/editor/proposal.ts'
import { resize } from '../src/console/products/editor/resize.ts'
import { setUnit } from '../src/console/products/editor/tools/gauge/Scale.tsx'
import count from '../src/console/products/editor/tools/count/index.tsx'
import gauge from '../src/console/products/editor/tools/gauge/index.tsx'
import { taughtPresence } from '../src/console/products/editor/tools/model/index.tsx'
import { parse, removeValue, setValue, valueAt } from '../src/console/products/editor/yamlEdit.ts'
import { words } from '../src/console/versions/i18n/words.en.ts'
import { describeChanges } from '../src/console/versions/words.ts'

const taught = `# The recipe of a taught product.
name: lid
model: lid
classes:
  "*": {review_at: 0.5}        # an operator decides
budget: 2s                     # from receipt
keep: {pass: 1MB/s}
`

const withTools = `name: pump
reference:
  folder: templates
  align: rigid   # at any angle
  patterns:
    - box: [1, 2, 30, 40]   # the notch
      template: top
regions:
- name: 7
  tool: 1
  polygon: [[0, 0], [9, 0],
            [9, 9]]
- {name: mark, tool: serial, box: [5, 5, 20, 20]}
tools:
  1: {model: seat, classes: {"*": {reject_at: 0.5}}}
  serial:
    code: {format: qr}
image:
budget: 1s`

const size = { width: 640, height: 480 }

test('an edit changes only its own characters', () => {
  const rule = ['classes', '*']
  expect(setValue(taught, ['budget'], '150ms')).toBe(taught.replace('2s ', '150ms '))
  const rejecting = setValue(taught, [...rule, 'reject_at'], 0.8)
  expect(rejecting).toBe(taught.replace('0.5}', '0.5, reject_at: 0.8}'))
  expect(removeValue(rejecting, [...rule, 'reject_at'])).toBe(taught)
  const limited = setValue(taught, ['image', 'min_mean'], 40)
  expect(limited).toBe(`${taught}image:\n  min_mean: 40\n`)
  expect(removeValue(limited, ['image', 'min_mean'])).toBe(taught)
  expect(removeValue(withTools, ['reference', 'patterns', 0, 'template'])).toBe(
    withTools.replace('      template: top\n', ''),
  )
})

test('any sequence of edits gives the intended values, and keeps the other comments', () => {
  const paths = [
    ['budget'],
    ['image', 'min_mean'],
    ['regions', 0, 'name'],
    ['regions', 0, 'polygon'],
    ['regions', 1, 'view'],
    ['tools', '1', 'classes', 'a: b', 'ignore'],
    ['tools', 'serial', 'code', 'pattern'],
    ['reference', 'patterns', 0, 'template'],
  ]
  const tricky = fc.constantFrom('1', 'true', 'null', '^P[0-9]{8}$', 'a, b', '#', '划痕', 'a\nb')
  const value = fc.oneof(tricky, fc.string(), fc.integer(), fc.constant([[1, 2]]))
  const edit = fc.tuple(fc.constantFrom(...paths), fc.option(value, { nil: undefined }))
  fc.assert(
    fc.property(fc.array(edit, { maxLength: 6 }), (edits) => {
      let text = withTools
      const wanted = new Map(paths.map((path) => [path, valueAt(parse(text), path)]))
      for (const [path, to] of edits) {
        text = to === undefined ? removeValue(text, path) : setValue(text, path, to)
        wanted.set(path, to)
      }
      for (const [path, to] of wanted) expect(valueAt(parse(text), path)).toEqual(to)
      expect(text).toMatch(/# at any angle.*# the notch/s)
    }),
  )
})

test('the first tool leaves the whole image checked as before', () => {
  const drawn = recipes.addShape(taught, 'region', recipes.boxOutline([10, 10, 90, 90]), {})
  const presence = { ...taughtPresence, name: 'presence' }
  const text = recipes.addTool(recipes.toTools(drawn, size), ['regions', 0], presence, [
    'lid-presence',
  ])
  expect(parse(text)).toMatchObject({
    regions: [
      { name: 'region-1', tool: 'presence' },
      { name: 'whole', tool: 'surface', box: [0, 0, 640, 480] },
    ],
    tools: {
      surface: { model: 'lid', classes: { '*': { review_at: 0.5 } } },
      presence: { model: 'lid-presence-2' },
    },
  })
  expect(parse(text)).not.toHaveProperty('model')
  expect(text).toContain('"*": {review_at: 0.5}        # an operator decides')
})

test('a tool goes with its last region, and a new name reaches its regions', () => {
  const [, mark] = recipes.shapesOf(recipes.parseRecipe(withTools)!)
  const text = recipes.renameTool(recipes.removeShape(withTools, mark), '1', 'screws')
  expect(recipes.toolsOf(recipes.parseRecipe(text)!)).toEqual(['screws'])
  expect(valueAt(parse(text), ['regions'])).toMatchObject([{ tool: 'screws' }])
})

test('a model must be taught again only when its crops change', () => {
  const cropsOf = (yaml: string, sha256 = 'a') =>
    recipes.cropsOf({ yaml, templates: [{ name: 'top.png', sha256 }] }).seat
  const moved = (region: number) =>
    recipes.setOutline(withTools, ['regions', region], recipes.boxOutline([1, 1, 8, 8]))
  expect(cropsOf(moved(1))).toBe(cropsOf(withTools))
  expect(cropsOf(moved(0))).not.toBe(cropsOf(withTools))
  expect(cropsOf(withTools, 'b')).not.toBe(cropsOf(withTools))
})

test('a text of any shape can be shown', () => {
  const keys = fc.constantFrom('regions', 'reference', 'tools', 'model', 'box', 'polygon', 'mask')
  fc.assert(
    fc.property(fc.object({ key: keys }), (data) => {
      recipes.cropsOf({ yaml: JSON.stringify(data), templates: [] })
    }),
  )
  expect(recipes.parseRecipe('a: &x [1]\nb: *x')).toBeUndefined()
})

const measured = `name: kit
image: {size: [640, 480]}
regions:
  - {name: all, tool: sweets, box: [0, 0, 640, 480]}
  - {name: gap, tool: gap, box: [100, 100, 300, 200]}
tools:
  sweets: {count: {object: dark, min: 1, diameter_px: 40, threshold: 90}}
  gap: {gauge: {measure: distance, from: {box: [110, 110, 150, 190]}, unit: px, nominal: 100, tolerance: 2, max_deviation: 3}}
`
const counter = ['tools', 'sweets', 'count']
const caliper = ['tools', 'gap', 'gauge']

test('moving one limit leaves the other where it was', () => {
  const area = { name: 'smallest_area', unit: '', text: '' }
  const counted = count.setLimit(measured, counter.slice(0, 2), area, 'min', 400)
  expect(valueAt(parse(counted), counter)).toMatchObject({ min_area_px: 400, max_area_px: 1608 })
  const distance = { ...area, name: 'distance', min: 98, max: 102 }
  const gauged = gauge.setLimit(measured, caliper.slice(0, 2), distance, 'max', 104)
  expect(valueAt(parse(gauged), caliper)).toMatchObject({ nominal: 101, tolerance: 3 })
})

test('a setting is marked as proposed until it is edited, also in another unit', () => {
  const patch = { nominal: 115, from: { object: 'bright' } }
  const proposed = applyProposal(measured, caliper, patch, gauge.proposed)
  const typed = setValue(proposed, [...caliper, 'tolerance'], 5)
  const recipe = recipes.parseRecipe(setUnit(typed, caliper, 'mm', 10))!
  expect(valueAt(recipe, caliper)).toMatchObject({
    nominal: 11.5,
    tolerance: 0.5,
    from: { box: [110, 110, 150, 190], object: 'bright' },
  })
  const marked = gauge.proposed.filter((key) => isProposed(recipe, [...caliper, key]))
  expect(marked).toEqual(['nominal', 'max_deviation'])
  expect(applyProposal(measured, counter, { threshold: null }, [])).not.toContain('threshold')
})

test('a template of another size takes the image size and the boxes along', () => {
  const half = { width: 320, height: 240 }
  expect(parse(resize(measured, 'part', ['part'], size, half))).toMatchObject({
    image: { size: [320, 240] },
    regions: [{ box: [0, 0, 320, 240] }, { box: [50, 50, 150, 100] }],
    tools: { gap: { gauge: { from: { box: [55, 55, 75, 95] } } } },
  })
  const twoViews = resize(`${measured}views: [top, side]\n`, 'side', ['top', 'side'], size, half)
  expect(parse(twoViews)).toHaveProperty('image.size', { '*': [640, 480], side: [320, 240] })
})

test('values for the PLC follow their regions, and keep their positions', () => {
  const sent = (yaml: string) => valueAt(parse(yaml), ['plc_values'])
  const removeFirst = (yaml: string) =>
    recipes.removeShape(yaml, recipes.shapesOf(recipes.parseRecipe(yaml)!)[0])
  let yaml = 'name: tray\nregions:\n  - {name: bore}\n  - {name: bore-2}\n'
  yaml = recipes.setPlcValue(yaml, 0, { region: 'bore', value: 'diameter' })
  yaml = recipes.setPlcValue(yaml, 1, { region: 'bore-2-r1c2', value: 'count' })
  yaml = recipes.renameCheck(removeFirst(yaml), ['regions', 0], 'pocket')
  expect(sent(yaml)).toEqual(['none', { region: 'pocket-r1c2', value: 'count' }])
  expect(sent(removeFirst(yaml))).toBeUndefined()
})

const checks = `name: lid
regions:
  - {name: dimension, tool: dimension, box: [0, 0, 9, 9]}
  - {name: left, tool: surface, box: [0, 0, 20, 20], repeat: {columns: 2, overlap_px: 4}}
  - {name: right, tool: surface, box: [20, 0, 40, 20]}
tools:
  dimension: {gauge: {nominal: 5}}
  surface: {model: lid}
challenge:
  parts:
    BIG: {verdict: FAIL, region: dimension}
    1234: {verdict: FAIL, region: dimension}
`
const renamed = (index: number, to: string) => recipes.renameCheck(checks, ['regions', index], to)

test('a check has one name, unless regions share its tool', () => {
  expect(renamed(0, 'bore')).toBe(checks.replaceAll('dimension', 'bore'))
  expect(renamed(2, 'bore')).toBe(checks.replace('right', 'bore'))
  expect(renamed(0, 'surface')).toContain('{name: surface, tool: surface-2,')
})

test('only a divided region must be taught again under a new name', () => {
  const crops = (yaml: string) => recipes.cropsOf({ yaml, templates: [] }).lid
  expect(crops(renamed(1, 'top'))).not.toBe(crops(checks))
  expect(crops(renamed(2, 'top'))).toBe(crops(checks))
})

test('a renamed check is neither removed nor added', () => {
  const changes = (yaml: string) =>
    describeChanges({ yaml: checks, templates: [] }, { yaml, templates: [] }, words)
      .map((it) => it.text)
      .join('\n')
  const edited = renamed(0, 'bore').replace('nominal: 5', 'nominal: 6')
  expect(changes(edited)).toMatch(/^Renames “dimension” to “bore”.*\nbore: nominal.* 5 → 6/s)
  expect(changes(edited.replace('gauge', 'count'))).toMatch(/^Removes.*\nAdds/)
})
