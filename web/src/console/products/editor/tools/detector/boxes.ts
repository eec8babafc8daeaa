// The boxes from which a detector learns, and the edits that a person makes to them. Pure functions.
import type { Point, Size } from '../../../../../viewer/geometry.ts'
import type { Box, DetectorReport, PartBox, TestItem } from '../../../../../wire.gen.ts'
import { labelOf } from '../../../../collection/images.ts'
import { withMeasuredSizes } from '../../objects/rules.ts'
import { keysAt, parseRecipe, toolPath } from '../../recipe.ts'
import { removeValue, setValue, valueAt } from '../../yamlEdit.ts'

/** Mirrors inspection.DetectorUse. */
export type Use = 'finder' | 'count' | 'defects'

/** The key that gives a box each class. Its length mirrors inspection.MaxDetectorClasses. */
export const classKeys = [...'1234567890abcdefghij']

/** The node takes so many boxes in one image. */
export const maxBoxes = (use: Use) => (use === 'defects' ? 32 : 512)

/** The class of the first box. Defects have no other class on this page. */
export const firstClass = (use: Use) => (use === 'defects' ? 'defect' : 'part')

export interface Labelled {
  box: Box
  class: string
}

export const toLabelled = ({ box, class: name }: PartBox): Labelled => ({ box: box!, class: name })

/** The boxes that somebody has confirmed for an image, or undefined if nobody has. A good image has no defect. */
export function confirmedBoxes(item: TestItem, use: Use): Labelled[] | undefined {
  if (use !== 'defects') return item.partLabels?.boxes.map(toLabelled)
  if (labelOf(item) !== 'good' && item.boxes.length === 0) return undefined
  return item.boxes.map((box) => ({ box, class: firstClass(use) }))
}

export const sizeOf = ({ x1, y1, x2, y2 }: Box): Size => ({ width: x2 - x1, height: y2 - y1 })

export const boxBetween = (a: Point, b: Point): Box => ({
  x1: Math.min(a.x, b.x),
  y1: Math.min(a.y, b.y),
  x2: Math.max(a.x, b.x),
  y2: Math.max(a.y, b.y),
})

export const boxAround = ({ x, y }: Point, { width, height }: Size): Box => ({
  x1: x - width / 2,
  y1: y - height / 2,
  x2: x + width / 2,
  y2: y + height / 2,
})

export const moved = ({ x1, y1, x2, y2 }: Box, x: number, y: number): Box => ({
  x1: x1 + x,
  y1: y1 + y,
  x2: x2 + x,
  y2: y2 + y,
})

export const contains = ({ x1, y1, x2, y2 }: Box, { x, y }: Point) =>
  x >= x1 && x <= x2 && y >= y1 && y <= y2

/** The corners of a box. The opposite of corner i is corner (i + 2) % 4. */
export const cornersOf = ({ x1, y1, x2, y2 }: Box): Point[] => [
  { x: x1, y: y1 },
  { x: x2, y: y1 },
  { x: x2, y: y2 },
  { x: x1, y: y2 },
]

const areaOf = (box: Box) => sizeOf(box).width * sizeOf(box).height

/** The index of the smallest box that contains a point, so that a cap can be picked within its bottle. Otherwise -1. */
export function boxAt(boxes: Labelled[], point: Point): number {
  const [smallest] = boxes
    .filter(({ box }) => contains(box, point))
    .toSorted((a, b) => areaOf(a.box) - areaOf(b.box))
  return boxes.indexOf(smallest)
}

/** Clips the boxes to an image, rounds them to tenths of a pixel, and drops those that have no area left. */
export function withinImage(boxes: Labelled[], { width, height }: Size): Labelled[] {
  const clip = (at: number, side: number) => Math.round(10 * Math.min(Math.max(at, 0), side)) / 10
  return boxes
    .map(({ box: { x1, y1, x2, y2 }, class: name }) => ({
      box: { x1: clip(x1, width), y1: clip(y1, height), x2: clip(x2, width), y2: clip(y2, height) },
      class: name,
    }))
    .filter(({ box }) => box.x2 > box.x1 && box.y2 > box.y1)
}

const isInside = ({ x1, y1, x2, y2 }: Box, { width, height }: Size) =>
  x1 > 0 && y1 > 0 && x2 < width && y2 < height

/** The size that a click gives to a new box: that of the latest whole box of its class, or else of any class. */
export function clickSize(boxes: Labelled[], name: string, image: Size): Size | undefined {
  const whole = boxes.filter(({ box }) => isInside(box, image))
  const latest = whole.findLast((it) => it.class === name) ?? whole.at(-1) ?? boxes.at(-1)
  return latest && sizeOf(latest.box)
}

/** Mirrors inspection.HaveOneSize. The border may have cut a box, so only whole boxes count. */
export function haveOneSize(boxes: Labelled[], image: Size): boolean {
  const sizes = boxes.filter(({ box }) => isInside(box, image)).map(({ box }) => sizeOf(box))
  const isUniform = (sides: number[]) => Math.max(...sides) <= 1.05 * Math.min(...sides)
  return (
    sizes.length > 1 &&
    isUniform(sizes.map((it) => it.width)) &&
    isUniform(sizes.map((it) => it.height))
  )
}

/** Whether a box shows an object that already has one of the boxes. Mirrors train.matchOverlap. */
export const isMarked = (boxes: Labelled[], { box: a }: Labelled) =>
  boxes.some(({ box: b }) => {
    const width = Math.min(a.x2, b.x2) - Math.max(a.x1, b.x1)
    const height = Math.min(a.y2, b.y2) - Math.max(a.y1, b.y1)
    const shared = Math.max(width, 0) * Math.max(height, 0)
    return shared >= 0.3 * (areaOf(a) + areaOf(b) - shared)
  })

/**
 * Takes over the counts, the offers and the guards that teaching has written into `taught`, which is the recipe that it
 * has returned. The rules of classes that no box has any more are removed, because the node would refuse them.
 */
export function withTaughtRules(
  yaml: string,
  tool: string,
  taught: string,
  report: DetectorReport,
) {
  const written = parseRecipe(taught) ?? {}
  const classes = [...toolPath(tool), 'classes']
  const paths = [
    ...Object.keys(report.newCounts).map((name) => [...classes, name]),
    ...Object.keys(report.classes).map((name) => [...classes, name, 'offered']),
  ].filter((path) => valueAt(written, path) !== undefined)
  return keysAt(parseRecipe(yaml) ?? {}, classes)
    .filter((name) => name !== '*' && !(name in report.classes))
    .reduce(
      (text, name) => removeValue(text, [...classes, name]),
      paths.reduce(
        (text, path) => setValue(text, path, valueAt(written, path)),
        withMeasuredSizes(yaml, taught),
      ),
    )
}
