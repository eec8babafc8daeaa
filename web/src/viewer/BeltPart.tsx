import type { ReviewItem } from '../state/item.ts'
import { imageToPane } from './geometry.ts'
import type { Viewport } from './useViewport.ts'

/** Dims the neighbours in the window of a belt, so that a person decides on the part that the checks have seen. */
export function BeltPart({ item, viewport }: { item: ReviewItem; viewport: Viewport }) {
  const part = item.result.frame?.window?.part
  if (!part) return null
  const { transform, paneSize } = viewport
  const { x, y, width, height } = imageToPane(transform, part, paneSize)
  const pane = `M0,0H${paneSize.width}V${paneSize.height}H0z`
  const hole = `M${x},${y}h${width}v${height}h${-width}z`
  return (
    <svg className="overlay" aria-hidden="true">
      <path d={pane + hole} fill="#0007" fillRule="evenodd" data-testid="belt-part" />
    </svg>
  )
}
