// Once a part is located, its regions move with it. A region of the whole image would then always reach beyond the
// frame, and no part could be judged.
import { useEffect, useRef, useState } from 'react'
import type { Point, Size } from '../../../viewer/geometry.ts'
import { partCorners } from '../try/api.ts'
import { useEditing } from './context.ts'
import { tryAlone } from './proposal.ts'
import { boundsOf, boxOutline, parseRecipe, setOutline, shapesOf } from './recipe.ts'
import { templateOf, textAt, type Recipe, type Shape } from './recipe.ts'
import { boxesOf, kindOf } from './toolKinds.ts'
import { valueAt } from './yamlEdit.ts'

/** The smallest margin, in px. A gauge needs that much to see the background beside an edge. */
const leastMargin = 16

/** The roles of the marks that do not show where the part is. */
const offPart = ['stray_points', 'scans', 'profile', 'contrast']

function isWhole(shape: Shape, { width, height }: Size): boolean {
  const [left, top, right, bottom] = boundsOf(shape)
  return Math.max(left, top, width - right, height - bottom) <= 0.01 * width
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
    const marks = tried?.sketches[0]?.marks.filter(({ role }) => !offPart.includes(role)) ?? []
    const boxes = boxesOf(recipe, of(region, 'tool'), 'en')
    const found = [...marks.flatMap((it) => it.points), ...boxes.flatMap((it) => it.corners)]
    const mask = shapes.filter(({ kind }) => kind === 'mask').flatMap(({ corners }) => corners)
    const part =
      [found, mask].find((points) => points.length > 0) ?? (await partCorners(template.image!.file))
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
