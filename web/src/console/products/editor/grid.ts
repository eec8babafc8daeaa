// The cells of a repeated region, as inspection/recipe/repeat.go computes them. The editor needs them during a drag,
// and before a tool is taught, when the node has no result. Pure functions.
import type { Point, Size } from '../../../viewer/geometry.ts'
import { boundsOf, boxOutline, isMapping, isNumbers, type Outline, type Recipe } from './recipe.ts'

/** The node refuses more. */
const maxCells = 1024

export type RepeatMode = '' | 'copy' | 'divide'

export interface CellOutline extends Outline {
  row: number
  column: number
}

/** repeat is the value of a region's key of that name, and may be wrong in any way. */
export function modeOf(repeat: unknown): RepeatMode {
  if (!isMapping(repeat)) return ''
  return 'overlap_px' in repeat ? 'divide' : 'copy'
}

/** The cells row by row. There are none if the region does not repeat, or if its settings make no sense. */
export function cellsOf(outline: Outline, repeat: unknown): CellOutline[] {
  if (!isMapping(repeat)) return []
  const counts = [repeat.columns ?? 1, repeat.rows ?? 1].map(Number)
  const [columns, rows] = counts
  if (!counts.every((n) => Number.isInteger(n) && n > 0) || rows * columns > maxCells) return []
  const { first, pitch } =
    modeOf(repeat) === 'divide'
      ? divide(outline, counts, Number(repeat.overlap_px))
      : { first: outline, pitch: repeat.pitch_px }
  if (!isNumbers(pitch, 2)) return []
  return Array.from({ length: rows * columns }, (_, i) => {
    const row = Math.floor(i / columns)
    const column = i % columns
    const corners = first.corners.map(({ x, y }) => ({
      x: x + Math.round(column * pitch[0]),
      y: y + Math.round(row * pitch[1]),
    }))
    return { isBox: first.isBox, corners, row: row + 1, column: column + 1 }
  })
}

function divide(outline: Outline, counts: number[], overlap: number) {
  const bounds = boundsOf(outline)
  const [x, y] = counts.map((n, axis) => {
    const from = Math.floor(bounds[axis])
    const length = Math.ceil(bounds[axis + 2]) - from
    const size = Math.ceil((length + (n - 1) * overlap) / n)
    return { from, to: from + size, pitch: (length - size) / Math.max(n - 1, 1) }
  })
  return { first: boxOutline([x.from, y.from, x.to, y.to]), pitch: [x.pitch, y.pitch] }
}

/** The settings with which a mode begins: two rows and two columns, as far as the image has room for copies. */
export function firstRepeat(mode: RepeatMode, outline: Outline, image?: Size): Recipe {
  const [left, top, right, bottom] = boundsOf(outline)
  const width = right - left
  const height = bottom - top
  if (mode === 'divide') {
    return { rows: 2, columns: 2, overlap_px: Math.round(Math.min(width, height) / 40) }
  }
  return {
    rows: image && bottom + height > image.height ? 1 : 2,
    columns: image && right + width > image.width ? 1 : 2,
    pitch_px: [width, height],
  }
}

/** The pitch that moves a grid's last cell by a distance, while its first cell stays. Pixels, as [x, y]. */
export function stretchedPitch(repeat: Recipe, by: Point): number[] {
  const gaps = [repeat.columns, repeat.rows].map((count) => Number(count ?? 1) - 1)
  return [by.x, by.y].map((distance, axis) => {
    const pitch = (repeat.pitch_px as number[])[axis]
    if (gaps[axis] === 0) return pitch
    return Math.max(1, Math.round(100 * (pitch + distance / gaps[axis])) / 100)
  })
}
