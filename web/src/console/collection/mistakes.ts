// Misses and false calls, for what the node has not seen yet: an unsaved recipe, or the position of a slider.
// The node counts in inspection/tally, whose testdata/rows.json tests both (ADR 0177). Pure functions.
import type { Verdict } from '../../state/item.ts'
import type { Mistakes } from '../../wire.gen.ts'

export type Mistake = 'missed' | 'flagged'

/** An image with the verdict by which it is counted. It has no verdict until it is judged. */
export interface Counted {
  label: 'good' | 'bad' | 'unlabelled'
  verdict?: Verdict
  isFitted?: boolean
  isTaught?: boolean
  isFromLine?: boolean
  /** A model has learned the image's part, has no held-out result for the image, and judges it rightly. */
  isNotHeldOut?: boolean
  /** The product checks each object of the image. */
  hasObjects?: boolean
  /** Each marked object of a bad image counts as a bad part. */
  markedObjects?: number
  missedObjects?: number
}

/** A good image that the product refuses is a false call too, because the line stops that part. */
export function mistakeOf({ label, verdict }: Counted): Mistake | undefined {
  if (label === 'bad' && verdict === 'PASS') return 'missed'
  if (label === 'good' && verdict && verdict !== 'PASS') return 'flagged'
}

/** A bad image that could not be judged is neither found nor missed. */
const isRefusedBad = ({ label, verdict }: Counted) => label === 'bad' && verdict === 'UNDETERMINED'

export function countMistakes(images: Counted[]): Mistakes {
  const labelled = images.filter(({ label }) => label !== 'unlabelled')
  const tested = labelled.filter(({ verdict }) => verdict)
  const judged = tested.filter((it) => !isRefusedBad(it))
  const counted = judged.filter((it) => !it.isNotHeldOut)
  const count = (matches: (image: Counted) => unknown) => counted.filter(matches).length
  const withObjects = counted.filter((it) => it.label === 'bad' && it.markedObjects)
  const sum = (key: 'markedObjects' | 'missedObjects') =>
    withObjects.reduce((n, it) => n + (it[key] ?? 0), 0)
  return {
    bad: count((it) => it.label === 'bad' && !it.markedObjects) + sum('markedObjects'),
    missed: count((it) => mistakeOf(it) === 'missed' && !it.markedObjects) + sum('missedObjects'),
    badObjects: sum('markedObjects'),
    ofObjects: count((it) => it.hasObjects) + withObjects.length > 0,
    good: count(({ label }) => label === 'good'),
    falseCalls: count((it) => mistakeOf(it) === 'flagged'),
    refusedBad: tested.length - judged.length,
    pending: labelled.length - tested.length,
    notHeldOut: judged.length - counted.length,
    fitted: count((it) => it.isFitted),
    taught: count((it) => it.isTaught),
    badFromLine: count((it) => it.label === 'bad' && it.isFromLine && !it.isTaught),
  }
}
