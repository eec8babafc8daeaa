import { expect, test } from 'vitest'
import { cellsOf, stretchedPitch } from '../src/console/products/editor/grid.ts'
import { boundsOf, boxOutline, cropsOf } from '../src/console/products/editor/recipe.ts'
import { resize } from '../src/console/products/editor/resize.ts'

const box = boxOutline([10, 20, 60, 80])
const tray = `regions:
  - {name: pocket, tool: t, box: [10, 20, 60, 80], repeat: {rows: 2, pitch_px: [0, 70]}}
tools: {t: {model: m}}
`

test('cells are drawn where the node has them', () => {
  const copies = cellsOf(box, { rows: 2, columns: 3, pitch_px: [100.4, 70] })
  expect(copies[5]).toEqual({ ...boxOutline([211, 90, 261, 150]), row: 2, column: 3 })
  expect(cellsOf(box, { columns: 2, overlap_px: 5 }).map(boundsOf)).toEqual([
    [10, 20, 38, 80],
    [32, 20, 60, 80],
  ])
})

test.each([5, { rows: 2 }, { rows: -1, overlap_px: 0 }, { rows: 1e9, overlap_px: 0 }])(
  'the settings %j give no cells',
  (repeat) => expect(cellsOf(box, repeat)).toEqual([]),
)

test('a model must be taught again after its grid has changed', () => {
  const [before, after] = [tray, tray.replace('70', '75')].map((yaml) =>
    cropsOf({ yaml, templates: [] }),
  )
  expect(after.m).not.toBe(before.m)
})

test('the pitch follows a template of another size', () => {
  const resized = resize(tray, 'a', ['a'], { width: 200, height: 200 }, { width: 200, height: 300 })
  expect(resized).toContain('pitch_px: [0, 105]')
})

test('dragging the last cell spreads the cells between, and leaves a single row alone', () => {
  expect(stretchedPitch({ rows: 3, columns: 5, pitch_px: [50, 60] }, { x: 10, y: -10 })).toEqual([
    52.5, 55,
  ])
  expect(stretchedPitch({ columns: 2, pitch_px: [50, 60] }, { x: -99, y: 30 })).toEqual([1, 60])
})
