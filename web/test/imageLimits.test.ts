import { expect, test } from 'vitest'
import * as limits from '../src/console/products/editor/imageLimits.ts'
import { unmark } from '../src/console/products/editor/proposal.ts'
import { parseRecipe } from '../src/console/products/editor/recipe.ts'

const first = limits.addImageLimits('name: cap\n', { min_mean: 65, max_mean: 150 })
const darker = { min_mean: 39, max_mean: 90 }
const imageOf = (yaml: string) => parseRecipe(yaml)!.image

test('proposed image limits are replaced, or widened for another view', () => {
  expect(imageOf(limits.updateImageLimits(first, darker, false))).toMatchObject(darker)
  const both = { min_mean: 39, max_mean: 150 }
  expect(imageOf(limits.updateImageLimits(first, darker, true))).toEqual({
    ...both,
    proposed: both,
  })
})

test('typed and taught image limits stay', () => {
  const typed = unmark(first, ['image', 'min_mean'])
  const updated = limits.updateImageLimits(typed, darker, false)
  expect(imageOf(updated)).toMatchObject({ min_mean: 65, max_mean: 90 })
  const taught = 'image: {min_mean: 50, max_mean: 200}\n'
  expect(limits.updateImageLimits(taught, darker, false)).toBe(taught)
  expect(limits.addImageLimits(taught, darker)).toBe(taught)
})

test('the first check replaces the proposed limits, and leaves a typed one', () => {
  const proposed = 'image: {proposed: {min_mean: 20, min_contrast: 9}}\n'
  expect(imageOf(limits.withFirstImageLimits(first, proposed))).toEqual({
    min_mean: 20,
    min_contrast: 9,
    proposed: { min_mean: 20, min_contrast: 9 },
  })
  const typed = unmark(first, ['image', 'max_mean'])
  expect(imageOf(limits.withFirstImageLimits(typed, proposed))).toMatchObject({ max_mean: 150 })
})

test('the editor takes over the limits that teaching has written', () => {
  const taught =
    'image: {min_mean: 39, max_mean: 150, max_sharpness: 9, proposed: {min_mean: 39}}\n'
  expect(imageOf(limits.withTaughtImageLimits(first, taught))).toEqual(imageOf(taught))
})
