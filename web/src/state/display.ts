// Whether the operator can have seen what a key would decide.
import type { Kind } from './item.ts'

/**
 * Milliseconds for which a picture must have been on the screen. A person needs about a quarter of a second to react to
 * anything at all, so an earlier key or tap was meant for the picture before, or is a bounce.
 */
export const dwell = 300

/** missing: the page says why there is none, and asks to look at the part itself. */
export type PictureState = 'loading' | 'drawn' | 'missing'

/** What is on the screen, and since when on the clock of performance.now. */
export interface Sight {
  picture: PictureState
  since: number
}

/** Why a decision made at a time does not count; nothing where it does. */
export function unseen(
  sight: Sight | undefined,
  kind: Kind,
  at: number,
): 'tooSoon' | 'notDrawn' | undefined {
  if (!sight || at - sight.since < dwell) return 'tooSoon'
  if (sight.picture === 'drawn' || kind === 'judged_bad' || kind === 'inconclusive') return
  if (sight.picture === 'loading') return 'tooSoon'
  return kind === 'judged_good' ? undefined : 'notDrawn'
}
