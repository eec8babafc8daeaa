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

test('a location follows the pose of a turned part, and a part that was not found has none', () => {
  const turned = (id: string, x: number, y: number, angle: number) =>
    result(id, 0, 0, {
      judgements: [judgement([], { imageStats: imageStats({ pose: { x, y, angle, score: 1 } }) })],
    })
  const lost = result('lost', 0, 0, { judgements: [judgement([], { reason: 'ALIGNMENT' })] })
  // The box's centre is (20, 10) on the template.
  const found = findSameLocations(turned('here', 50, 0, 90), { x1: 35, y1: 15, x2: 45, y2: 25 }, [
    turned('upright', 0, 0, 0),
    turned('half', 100, 100, 180),
    lost,
  ])
  expect(found.map(({ box }) => [box.x1, box.y1].map(Math.round))).toEqual([
    [15, 5],
    [75, 85],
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
