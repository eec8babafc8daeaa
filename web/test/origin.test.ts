import { expect, test } from 'vitest'
import {
  addToolOrigin,
  originOf,
  setScaleOrigin,
  setToolOrigin,
} from '../src/console/products/editor/origin.ts'
import { parse, valueAt } from '../src/console/products/editor/yamlEdit.ts'

const tool = ['tools', 'rim']
const recipe = (keys: string) => `tools:\n  rim: {bit: 1, ${keys}}\n`
const stated = (yaml: string) => valueAt(parse(yaml), [...tool, 'origin'])
const camera = 'L/S/a'

test('an image of a sample folder counts as a file', () => {
  expect([undefined, { camera: 'samples/ring/folder' }, { camera }].map(originOf)).toEqual([
    'file',
    'file',
    camera,
  ])
})

test('a camera does not vouch for the constants that stay', () => {
  const retaken = (keys: string, from = camera) => stated(setToolOrigin(recipe(keys), tool, from))
  expect(retaken('origin: file')).toBe(camera)
  expect(retaken('origin: L/S/b', '')).toBeUndefined()
  expect(retaken('origin: file, gauge: {masters: [{size: 1}]}')).toEqual(['file', camera])
  expect(retaken('origin: file, gauge: {masters: [{camera: L/S/a}]}')).toBe(camera)
  expect(stated(addToolOrigin(recipe('gauge: {}'), tool, camera))).toBeUndefined()
  expect(stated(addToolOrigin(recipe('gauge: {}'), tool, 'file'))).toBe('file')
})

test('the scales of other views keep their origin', () => {
  const yaml = 'px_per_mm: {top: 10, side: 9}\npx_per_mm_origin: file\n'
  expect(parse(setScaleOrigin(yaml, ['px_per_mm', 'top'], camera))).toHaveProperty(
    'px_per_mm_origin',
    { top: camera, side: 'file' },
  )
})
