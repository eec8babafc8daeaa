import { expect, test } from 'vitest'
import {
  constrain,
  fitDefect,
  fitImage,
  paneToImage,
  scaleBar,
  squareAround,
  zoomAt,
} from '../src/viewer/geometry.ts'

test('the point under the cursor stays there while zooming', () => {
  const image = { width: 1000, height: 1000 }
  const pane = { width: 200, height: 200 }
  const cursor = { x: 150, y: 60 }
  const before = { x: 500, y: 500, zoom: 2 }
  const after = zoomAt(before, 3, cursor, image, pane)
  expect(after.zoom).toBe(6)
  expect(paneToImage(before, cursor, image, pane)).toEqual({ x: 525, y: 480 })
  expect(paneToImage(after, cursor, image, pane)).toEqual({
    x: expect.closeTo(525),
    y: expect.closeTo(480),
  })
})

test('a defect and a small image are centred, and a crop stays inside the image', () => {
  const image = { width: 640, height: 480 }
  const pane = { width: 300, height: 300 }
  const corner = { x1: 0, y1: 0, x2: 20, y2: 10 }
  expect(fitImage(image, pane).zoom).toBeCloseTo(300 / 640)
  expect(fitDefect(corner, image, pane)).toMatchObject({ x: 10, y: 5 })
  expect(constrain({ x: 9999, y: 0, zoom: 0.2 }, image, pane)).toMatchObject({ x: 320, y: 240 })
  expect(squareAround(corner, image)).toEqual({ x1: 0, y1: 0, x2: 44, y2: 44 })
})

test.each([
  { pxPerMm: 48, zoom: 1, mm: 2, width: 96 },
  { pxPerMm: 48, zoom: 5, mm: 0.5, width: 120 },
  { pxPerMm: 48, zoom: 0.04, mm: 50, width: 96 },
  { pxPerMm: 10, zoom: 1, mm: 10, width: 100 },
])('the scale bar is $mm mm at $pxPerMm px/mm and zoom $zoom', ({ pxPerMm, zoom, ...want }) => {
  expect(scaleBar(pxPerMm, zoom)).toEqual(want)
})
