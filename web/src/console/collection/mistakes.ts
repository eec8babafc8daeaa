// Misses and false calls on labelled images. Mirrors collection.result.mistakes (ADR 0177). Pure functions.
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
}

/** A good image that the product refuses is a false call too, because the line stops that part. */
export function mistakeOf({ label, verdict }: Counted): Mistake | undefined {
  if (label === 'bad' && verdict === 'PASS') return 'missed'
  if (label === 'good' && verdict && verdict !== 'PASS') return 'flagged'
}

export function countMistakes(images: Counted[]): Mistakes {
  const labelled = images.filter(({ label }) => label !== 'unlabelled')
  const judged = labelled.filter(({ verdict }) => verdict)
  const counted = judged.filter((it) => !it.isNotHeldOut)
  const count = (matches: (image: Counted) => unknown) => counted.filter(matches).length
  return {
    bad: count(({ label }) => label === 'bad'),
    missed: count((it) => mistakeOf(it) === 'missed'),
    good: count(({ label }) => label === 'good'),
    falseCalls: count((it) => mistakeOf(it) === 'flagged'),
    pending: labelled.length - judged.length,
    notHeldOut: judged.length - counted.length,
    fitted: count((it) => it.isFitted),
    taught: count((it) => it.isTaught),
    badFromLine: count((it) => it.label === 'bad' && it.isFromLine && !it.isTaught),
  }
}
