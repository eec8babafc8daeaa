import { expect, test } from 'vitest'
import { findSameLocations } from '../src/details/locations.ts'
import type { Result } from '../src/wire.gen.ts'
import { defect, imageStats, judgement, result } from './fixtures.ts'

const shiftedResult = (id: string, x: number, at: number, more: Partial<Result> = {}) =>
  result(id, 0, 0, {
    judgements: [
      judgement([defect(1, { box: { x1: at, y1: 0, x2: at + 10, y2: 10 } })], {
        imageStats: imageStats({ aligned: true, shiftX: x }),
      }),
    ],
    ...more,
  })

test('a location is mapped onto shifted parts, with whether a defect is called there', () => {
  const here = shiftedResult('here', 2, 50)
  const found = findSameLocations(here, { x1: 50, y1: 0, x2: 60, y2: 10 }, [
    shiftedResult('same', -3, 45),
    shiftedResult('elsewhere', 2, 20),
    here,
  ])
  expect(found.map((p) => [p.item.id, p.box.x1, p.called])).toEqual([
    ['same', 45, true],
    ['elsewhere', 50, false],
  ])
})

test('other products, views and sizes are not compared', () => {
  const here = shiftedResult('here', 0, 50)
  const frame = here.frame!
  const image = here.image!
  const others = [
    shiftedResult('view', 0, 50, { frame: { ...frame, view: 'bottom' } }),
    shiftedResult('product', 0, 50, { frame: { ...frame, reference: 'other' } }),
    shiftedResult('recipe', 0, 50, { frame: { ...frame, recipe: 'other' } }),
    shiftedResult('size', 0, 50, { image: { ...image, width: 50 } }),
  ]
  expect(findSameLocations(here, { x1: 50, y1: 0, x2: 60, y2: 10 }, others)).toEqual([])
})
