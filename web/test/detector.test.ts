import { assert, test } from 'vitest'
import { parseRecipe } from '../src/console/products/editor/recipe.ts'
import * as boxes from '../src/console/products/editor/tools/detector/boxes.ts'
import { settleOffer } from '../src/console/products/editor/tools/detector/counts.ts'
import type { DetectorReport } from '../src/wire.gen.ts'

const image = { width: 200, height: 100 }
const part = (name: string, x1: number, y1: number, x2: number, y2: number) => ({
  class: name,
  box: { x1, y1, x2, y2 },
})
const bottle = part('bottle', 20, 10, 60, 90)
const cap = part('cap', 30, 12, 50, 22)
const cut = part('bottle', 190, 10, 200, 90)

test('a click picks the smallest box, and copies the latest whole box of its class', () => {
  assert.equal(boxes.boxAt([bottle, cap], { x: 40, y: 15 }), 1)
  assert.equal(boxes.boxAt([bottle, cap], { x: 100, y: 15 }), -1)
  assert.deepEqual(boxes.clickSize([bottle, cap, cut], 'bottle', image), { width: 40, height: 80 })
})

test('a box that the border has cut says nothing about sizes', () => {
  assert.ok(boxes.haveOneSize([bottle, part('bottle', 70, 10, 110, 90), cut], image))
  assert.ok(!boxes.haveOneSize([bottle, cap], image))
  const outside = [part('bottle', 190, 10, 230, 90), part('bottle', 210, 10, 250, 90)]
  assert.deepEqual(boxes.withinImage(outside, image), [cut])
})

test('teaching adds new counts, keeps typed ones, and drops those of vanished classes', () => {
  const yaml = "classes: {cap: {expect: 5}, old: {expect: 1}, '*': {ignore: true}}\n"
  const taught = 'classes: {cap: {expect: 4}, bottle: {expect: 3}}\n'
  const report: Partial<DetectorReport> = {
    classes: { cap: 4, bottle: 3 },
    newCounts: { bottle: 3 },
  }
  assert.deepEqual(parseRecipe(boxes.withTaughtRules(yaml, '', taught, report as DetectorReport)), {
    classes: { cap: { expect: 5 }, bottle: { expect: 3 }, '*': { ignore: true } },
  })
})

test('an offer and the guards come from teaching, and the offer is accepted or declined as a whole', () => {
  const yaml = 'objects: {ignore_foreign: true}\nclasses: {m4: {expect: 1}, m5: {expect: 1}}\n'
  const taught = `objects: {foreign_contrast: 0, offered_total: {min: 2, max: 2}}
classes: {m4: {expect: 1, offered: {min: 0, max: 2}}, m5: {expect: 1}}\n`
  const report: Partial<DetectorReport> = { classes: { m4: 4, m5: 3 }, newCounts: {} }
  const offered = boxes.withTaughtRules(yaml, '', taught, report as DetectorReport)
  const guards = { ignore_foreign: true, foreign_contrast: 0 }
  assert.deepEqual(parseRecipe(settleOffer(offered, [], true)), {
    objects: { ...guards, total: 2 },
    classes: { m4: { expect: { min: 0, max: 2 } }, m5: { expect: 1 } },
  })
  assert.deepEqual(parseRecipe(settleOffer(offered, [], false)), {
    ...parseRecipe(yaml),
    objects: guards,
  })
})
