import { expect, test } from 'vitest'
import { withAppearance } from '../src/console/products/editor/tools/gauge/GaugeAppearance.tsx'
import { setLimit, switchLimits } from '../src/console/products/editor/tools/gauge/GaugeLimits.tsx'
import { setUnit } from '../src/console/products/editor/tools/gauge/Scale.tsx'
import { parse, valueAt } from '../src/console/products/editor/yamlEdit.ts'

const tool = ['tools', 'rim']
const gauge = [...tool, 'gauge']
const recipe = (keys: string) => `tools:\n  rim: {gauge: {unit: px, ${keys}}}\n`
const keysOf = (yaml: string) => valueAt(parse(yaml), gauge)
const equal = recipe('nominal: 24, tolerance: 0.1')

test('the same parts pass with either form of the limits', () => {
  const separate = switchLimits(equal, gauge)
  expect(keysOf(separate)).toEqual({ unit: 'px', nominal: 24, min: 23.9, max: 24.1 })
  expect(keysOf(switchLimits(separate, gauge))).toEqual(keysOf(equal))
})

test('the bar of a two-point size moves one limit of the gauge', () => {
  const value = { name: 'largest_two_point', unit: '', text: '', max: 24.1 }
  const moved = (yaml: string) => keysOf(setLimit(yaml, tool, value, 'max', 24.3))
  expect(moved(equal)).toMatchObject({ nominal: 24.1, tolerance: 0.2 })
  expect(moved(recipe('max: 24.1'))).toEqual({ unit: 'px', max: 24.3 })
})

test('another unit converts the stated lengths, and adds no key', () => {
  const yaml = setUnit(recipe('min: 60, thread: {pitch: 10, crests: 8}'), gauge, 'mm', 10)
  expect(keysOf(yaml)).toEqual({ unit: 'mm', min: 6, thread: { pitch: 1, crests: 8 } })
})

test('taking the edges from the template leaves the limits and a declined key alone', () => {
  const patch = { unit: 'px', nominal: 9, max: null, edges: 2, two_point_px: 30 }
  const taken = (keys: string) => keysOf(withAppearance(recipe(keys), gauge, patch))
  expect(taken('max: 24, edges: 1')).toEqual({ unit: 'px', max: 24, edges: 2, two_point_px: 30 })
  expect(taken('two_point_px: none')).toMatchObject({ two_point_px: 'none' })
})
