import { expect, test } from 'vitest'
import { places } from '../src/details/locations.ts'
import type { Result } from '../src/wire.ts'
import { defect, judgement, result } from './fixtures.ts'

const lain = (id: string, x: number, at: number, more: Partial<Result> = {}) =>
  result(id, 0, 0, {
    judgements: [
      judgement([defect(1, { box: { x1: at, y1: 0, x2: at + 10, y2: 10 } })], {
        facts: { aligned: true, repeated: false, shiftX: x, shiftY: 0 },
      }),
    ],
    ...more,
  })

test('the same place is found on boards that lay differently, and whether something is called there', () => {
  const here = lain('here', 2, 50),
    found = places(here, { x1: 50, y1: 0, x2: 60, y2: 10 }, [
      lain('same', -3, 45),
      lain('elsewhere', 2, 20),
      here,
    ])
  expect(found.map((p) => [p.board.id, p.box.x1, p.called])).toEqual([
    ['same', 45, true],
    ['elsewhere', 50, false],
  ])
})

test('other products, views and sizes have no such place', () => {
  const here = lain('here', 0, 50),
    frame = here.frame!,
    image = here.image!
  const others = [
    lain('view', 0, 50, { frame: { ...frame, view: 'bottom' } }),
    lain('product', 0, 50, { frame: { ...frame, reference: 'other' } }),
    lain('recipe', 0, 50, { frame: { ...frame, recipe: 'other' } }),
    lain('size', 0, 50, { image: { ...image, width: 50 } }),
  ]
  expect(places(here, { x1: 50, y1: 0, x2: 60, y2: 10 }, others)).toEqual([])
})
