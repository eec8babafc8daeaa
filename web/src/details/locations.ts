// The same location on other parts. A defect that recurs there points to the line, not to the part. Pure functions.
import { intersectionOverUnion, toReviewItem, type ReviewItem } from '../state/item.ts'
import { centerOf } from '../viewer/geometry.ts'
import { identity, isLost, poseOf, toFrame, toTemplate } from '../viewer/pose.ts'
import type { Box, Result } from '../wire.gen.ts'

export interface Location {
  item: ReviewItem
  /** The location in that item's image. */
  box: Box
  /** A defect is called there too. */
  called: boolean
}

const maxLocations = 6
/** A called defect is at a location above this intersection over union. */
const sameLocationIoU = 0.1

/** Whether two different results show the same view of the same product, at the same size. */
const isComparable = (a: Result, b: Result) =>
  a.id !== b.id &&
  !isLost(b) &&
  a.frame?.view === b.frame?.view &&
  a.frame?.reference === b.frame?.reference &&
  a.frame?.recipe === b.frame?.recipe &&
  a.image?.width === b.image?.width &&
  a.image?.height === b.image?.height

/** Maps a box of a result onto the first comparable results, correcting for each part's pose. */
export function findSameLocations(result: Result, box: Box, others: Result[]): Location[] {
  const from = centerOf(box)
  const onTemplate = toTemplate(poseOf(result) ?? identity, from)
  const comparable = others.filter((other) => isComparable(result, other)).slice(0, maxLocations)
  return comparable.map((other) => {
    const to = toFrame(poseOf(other) ?? identity, onTemplate)
    const dx = to.x - from.x
    const dy = to.y - from.y
    const shifted = { x1: box.x1 + dx, y1: box.y1 + dy, x2: box.x2 + dx, y2: box.y2 + dy }

    const item = toReviewItem(other)
    const called = item.defects.some(
      (defect) => intersectionOverUnion(defect.box, shifted) > sameLocationIoU,
    )
    return { item, box: shifted, called }
  })
}
