// Once a part is located, its regions move with it. A region of the whole image would then always reach beyond the
// frame, and no part could be judged.
import { useEffect, useRef, useState } from 'react'
import type { Point, Size } from '../../../viewer/geometry.ts'
import { useEditing } from './context.ts'
import { tryAlone } from './proposal.ts'
import { boundsOf, boxOutline, parseRecipe, setOutline, shapesOf } from './recipe.ts'
import { templateOf, textAt, type Recipe, type Shape } from './recipe.ts'
import { boxesOf, kindOf } from './toolKinds.ts'
import { valueAt } from './yamlEdit.ts'

/** The smallest margin, in px. A gauge needs that much to see the background beside an edge. */
const leastMargin = 16

function isWhole(shape: Shape, { width, height }: Size): boolean {
  const [left, top, right, bottom] = boundsOf(shape)
  return Math.max(left, top, width - right, height - bottom) <= 0.01 * width
}

/** Returns the points of an image that differ clearly from the median colour of its border. */
function foregroundOf(bitmap: ImageBitmap): Point[] {
  const side = 128
  const pen = new OffscreenCanvas(side, side).getContext('2d')!
  pen.imageSmoothingQuality = 'high'
  pen.drawImage(bitmap, 0, 0, side, side)
  const { data } = pen.getImageData(0, 0, side, side)
  const cells = Array.from({ length: side * side }, (_, i) => ({
    x: i % side,
    y: Math.floor(i / side),
    colour: [...data.subarray(4 * i, 4 * i + 3)],
  }))
  const border = cells.filter(({ x, y }) => x % (side - 1) === 0 || y % (side - 1) === 0)
  const median = (values: number[]) => values.toSorted((a, b) => a - b)[values.length >> 1]
  const background = [0, 1, 2].map((k) => median(border.map(({ colour }) => colour[k])))
  const contrast = ({ colour }: (typeof cells)[0]) =>
    Math.max(...colour.map((value, k) => Math.abs(value - background[k])))
  const threshold = Math.max(20, 1.2 * Math.max(...border.map(contrast)))
  return cells
    .filter((cell) => contrast(cell) > threshold)
    .map(({ x, y }) => ({
      x: ((x + 0.5) * bitmap.width) / side,
      y: ((y + 0.5) * bitmap.height) / side,
    }))
}

/** Returns a box around points, with a margin that leaves the part at least half of its room to move. */
function boxAround(corners: Point[], share: number, { width, height }: Size): number[] | undefined {
  if (corners.length === 0) return undefined
  const [left, top, right, bottom] = boundsOf({ corners, isBox: false })
  if (Math.min(left, top, width - right, height - bottom) <= leastMargin) return undefined
  const margin = (room: number) =>
    Math.max(leastMargin, Math.min(share * Math.max(right - left, bottom - top), room / 2))
  return [
    left - margin(left),
    top - margin(top),
    right + margin(width - right),
    bottom + margin(height - bottom),
  ].map(Math.round)
}

/**
 * Shrinks the checks of the whole image to the part when locating is switched on. Returns the names of the checks that
 * were shrunk, and of those that still cover the whole image.
 */
export function useShrinking(): { shrunk: string[]; whole: string[] } {
  const { recipe, template, changeText } = useEditing()
  const { bitmap, key, keys } = template
  const align = textAt(recipe, ['reference', 'align']) || 'none'
  const of = ({ path }: Shape, name: string) => textAt(recipe, [...path, name])
  const toolOf = (region: Shape) => valueAt(recipe, ['tools', of(region, 'tool')]) as Recipe
  const shapes = shapesOf(recipe).filter((it) => ['', key].includes(templateOf(recipe, it, keys)))
  const whole = shapes.filter((it) => {
    const mayLeaveFrame = align === 'silhouette' && toolOf(it)?.model
    return align !== 'none' && bitmap && toolOf(it) && !mayLeaveFrame && isWhole(it, bitmap)
  })
  const [shrunk, setShrunk] = useState<string[]>([])
  const [isBusy, setIsBusy] = useState(false)

  const shrink = async (region: Shape) => {
    const tool = toolOf(region)
    const share = kindOf(tool)?.margin
    // A box around the holes alone could cut through the part that must enclose them.
    const drawsPart = share && !textAt(tool, ['count', 'enclosed'])
    const tried = drawsPart ? await tryAlone(template, tool, region, { sketch: true }) : undefined
    const marks = tried?.sketches[0]?.marks.filter(({ role }) => role !== 'stray_points') ?? []
    const boxes = boxesOf(recipe, of(region, 'tool'), 'en')
    const found = [...marks.flatMap((it) => it.points), ...boxes.flatMap((it) => it.corners)]
    const mask = shapes.filter(({ kind }) => kind === 'mask').flatMap(({ corners }) => corners)
    const part = [found, mask].find((points) => points.length > 0) ?? foregroundOf(bitmap!)
    const box = boxAround(part, share ?? 0, bitmap!)
    if (!box) return
    changeText((yaml) => {
      const now = parseRecipe(yaml) ?? {}
      const stateOf = (it: Recipe) => JSON.stringify([valueAt(it, region.path), it.reference])
      const isEdited = stateOf(now) !== stateOf(recipe)
      return isEdited ? yaml : setOutline(yaml, region.path, boxOutline(box))
    }, 'align')
    setShrunk((names) => [...names, of(region, 'name')])
  }
  const before = useRef(align)
  useEffect(() => {
    if (before.current === align) return
    before.current = align
    setShrunk([])
    setIsBusy(true)
    // A region that cannot be shrunk stays whole, and the panel then asks the user to draw it.
    void Promise.allSettled(whole.map(shrink)).then(() => setIsBusy(false))
  }, [align])

  const names = whole.map((it) => of(it, 'name'))
  return { shrunk: shrunk.filter((it) => !names.includes(it)), whole: isBusy ? [] : names }
}
