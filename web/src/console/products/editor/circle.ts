// Circles, which a recipe stores as regular polygons. Pure functions.
import type { Point } from '../../../viewer/geometry.ts'
import { boundsOf, type Outline } from './recipe.ts'

/** With so many corners, the polygon lies within 0.5 % of its circle. */
export const circleCorners = 32
const leastRadius = 4

export interface Circle extends Point {
  radius: number
}

/** The largest circle around the middle of an outline's box. The node's tools take it as the outside of a ring. */
export function circleIn(outline: Outline): Circle {
  const [left, top, right, bottom] = boundsOf(outline)
  const radius = Math.min(right - left, bottom - top) / 2
  return { x: (left + right) / 2, y: (top + bottom) / 2, radius }
}

/** Quarters of a pixel can be added without a rounding error, so the numbers stay short when the circle is moved. */
const toQuarter = (px: number) => Math.round(4 * px) / 4 + 0

export const circleOutline = ({ x, y, radius }: Circle): Outline => ({
  isBox: false,
  corners: Array.from({ length: circleCorners }, (_, i) => {
    const angle = (2 * Math.PI * i) / circleCorners
    const reach = Math.max(leastRadius, Math.floor(radius))
    return {
      x: toQuarter(Math.floor(x) + reach * Math.cos(angle)),
      y: toQuarter(Math.floor(y) + reach * Math.sin(angle)),
    }
  }),
})

export const asCircle = (outline: Outline) => circleOutline(circleIn(outline))

export function isCircle(outline: Outline): boolean {
  const { x, y, radius } = circleIn(outline)
  const isOnCircle = (it: Point) => Math.abs(Math.hypot(it.x - x, it.y - y) - radius) < 1.5
  return outline.corners.length === circleCorners && outline.corners.every(isOnCircle)
}
