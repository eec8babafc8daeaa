// The one rule by which labels are placed on an image, so that they cover neither a defect nor each other.
import type { Point, Size } from './geometry.ts'

export type Rect = Point & Size

/** What a label names. Labels get their places in this order. */
const kinds = ['selectedDefect', 'defect', 'value', 'name'] as const
type Kind = (typeof kinds)[number]

export interface Label extends Size {
  kind: Kind
  /** The bounds of what the label names. */
  subject: Rect
}

/** Nobody reads more labels than this, and placing them would slow down panning. */
const maxLabels = 200
/** As a last resort, a label may lie on a defect of which it hides at most this share. */
const maxHiddenShare = 0.1

export function rectAround(points: Point[]): Rect {
  const xs = points.map(({ x }) => x)
  const ys = points.map(({ y }) => y)
  const x = Math.min(...xs)
  const y = Math.min(...ys)
  return { x, y, width: Math.max(...xs) - x, height: Math.max(...ys) - y }
}

export const overlap = (a: Rect, b: Rect) =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height

const areaOf = ({ width, height }: Size) => width * height

/** The places that a label may take within the pane, the best one first. */
function placesFor({ kind, subject, width, height }: Label, pane: Size): Rect[] {
  const gap = height / 4
  const right = subject.x + subject.width
  const bottom = subject.y + subject.height
  const at = (x: number, y: number) => ({
    x: Math.max(0, Math.min(x, pane.width - width)),
    y: Math.max(0, Math.min(y, pane.height - height)),
    width,
    height,
  })
  const row = (y: number) =>
    [(subject.x + right - width) / 2, subject.x, right - width].map((x) => at(x, y))
  const sides = (y: number) => [at(right + gap, y), at(subject.x - gap - width, y)]
  const aboveAndBelow = [subject.y - gap - height, bottom + gap]
  const outside = [
    ...aboveAndBelow.flatMap(row),
    ...[(subject.y + bottom - height) / 2, ...aboveAndBelow].flatMap(sides),
  ]
  const inside = row(bottom - gap - height)
  // Several labels can share one subject, so they may also stack on the first row above or below it.
  const stacked = [1, -1, 2, -2].flatMap((rows) =>
    aboveAndBelow.flatMap((y) => row(at(0, y).y + rows * (height + gap))),
  )
  // In a grid, a value beside its own cell would seem to belong to the next cell.
  return (kind === 'value' ? [inside, outside, stacked] : [outside, inside, stacked]).flat()
}

/**
 * Gives each label the first free place around its subject. A label gets no place if none is free, or if its subject
 * is out of view. Zooming in makes room for it.
 */
export function placeLabels(labels: Label[], pane: Size, obstacles: Rect[] = []) {
  const view = { x: 0, y: 0, width: pane.width, height: pane.height }
  const inView = kinds.flatMap((kind) =>
    labels.filter((it) => it.kind === kind && overlap(it.subject, view)),
  )
  const defects = inView
    .filter(({ kind }) => kind === 'defect' || kind === 'selectedDefect')
    .map(({ subject }) => subject)
  const taken = [...obstacles]
  const places = new Map<Label, Rect>()
  const avoids = (rects: Rect[]) => (place: Rect) => !rects.some((it) => overlap(it, place))
  for (const label of inView.slice(0, maxLabels)) {
    const free = placesFor(label, pane).filter(avoids(taken))
    const isSmall = (defect: Rect) => maxHiddenShare * areaOf(defect) < areaOf(label)
    const toSpare = label.kind === 'name' ? [...defects, label.subject] : defects
    const place = free.find(avoids(toSpare)) ?? free.find(avoids(defects.filter(isSmall)))
    if (!place) continue
    taken.push(place)
    places.set(label, place)
  }
  return labels.map((label) => places.get(label))
}

/** The attribute that makes an element a label. The element must lie at its pane's origin until it is arranged. */
export const labelFor = (kind: Kind, subject: Rect) => ({
  'data-label-for': JSON.stringify({ kind, subject }),
})

/**
 * Measures the labels in a pane, and moves them to their places. It works on the rendered elements, because several
 * overlays share one pane, and because only the browser knows the width of a text.
 */
export function arrangeLabels(pane: Element, obstacles: Iterable<Element>): void {
  const bounds = pane.getBoundingClientRect()
  const rectOf = (element: Element) => {
    const { x, y, width, height } = element.getBoundingClientRect()
    return { x: x - bounds.x, y: y - bounds.y, width, height }
  }
  const elements = [...pane.querySelectorAll<HTMLElement | SVGElement>('[data-label-for]')]
  const labels = elements.map((it) => ({ ...rectOf(it), ...JSON.parse(it.dataset.labelFor!) }))
  for (const [i, place] of placeLabels(labels, bounds, [...obstacles].map(rectOf)).entries()) {
    const { style } = elements[i]
    style.visibility = place ? '' : 'hidden'
    style.transform = place ? `translate(${place.x}px, ${place.y}px)` : ''
  }
}
