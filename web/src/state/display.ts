// Whether the operator can have seen the image that a key decides on.
import type { DispositionKind, ReviewItem } from './item.ts'

/**
 * Milliseconds for which an image must have been on the screen. Human reaction time is about 250 ms, so an earlier key
 * or tap was meant for the previous image, or is a bounce.
 */
export const minViewingTime = 300

/** When a click counts as made. The second click of a double click was meant for the previous image, however late. */
export const timeOfClick = ({ detail, timeStamp }: { detail: number; timeStamp: number }) =>
  detail > 1 ? -Infinity : timeStamp

/** missing: the page explains why there is no image, and asks to look at the part itself. */
export type ImageStatus = 'loading' | 'drawn' | 'missing'

export interface Display {
  status: ImageStatus
  /** When the status began, by performance.now(). */
  since: number
}

/** Whether the item has a defect and no image. The node then passes it only as a whole, and with a reason. */
export const hidesDefect = (display: Display | undefined, item: ReviewItem) =>
  display?.status === 'missing' && item.defects.length > 0

/** Why a decision made at a time does not count, or undefined if it does. */
export function checkImageSeen(
  display: Display | undefined,
  kind: DispositionKind,
  at: number,
): 'tooSoon' | 'imageMissing' | undefined {
  if (!display || at - display.since < minViewingTime) return 'tooSoon'
  if (display.status === 'drawn' || kind === 'judged_bad' || kind === 'inconclusive') return
  if (display.status === 'loading') return 'tooSoon'
  return kind === 'judged_good' ? undefined : 'imageMissing'
}
