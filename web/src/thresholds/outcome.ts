// What thresholds would have done. thresholds/propose.go does the same, and thresholds/testdata/outcomes.json tests
// both.
export interface Thresholds {
  reviewAt: number
  rejectAt: number
}

export const truths = ['good', 'defective', 'other_defect', 'undecided'] as const

/** A score of -1 was not recorded. */
export interface ScoredPart {
  id: string
  serial: string
  truth: (typeof truths)[number]
  score: number
  defectScore: number
  countScore: number
  floor: number
  others: string
  foundByOthers: boolean
}

/** The reject_at that no score reaches. */
export const never = 2

/** The node compares in float32, as models compute. */
export const reaches = (score: number, threshold: number) =>
  Math.fround(score) >= Math.fround(threshold)

function verdict(p: ScoredPart, t: Thresholds): 'pass' | 'review' | 'fail' {
  if (
    reaches(p.score, t.rejectAt) ||
    reaches(p.countScore, t.reviewAt) ||
    p.others.endsWith('FAIL')
  )
    return 'fail'
  return reaches(p.score, t.reviewAt) || !p.others.endsWith('PASS') ? 'review' : 'pass'
}

/** The parts behind each figure. */
export function outcome(parts: ScoredPart[], now: Thresholds, to: Thresholds) {
  const [uncalled, review, fail] = ['pass', 'review', 'fail'].map((v) =>
    parts.filter((p) => verdict(p, to) === v),
  )
  const pass = uncalled.filter((p) => to.reviewAt >= p.floor),
    released = pass.filter((p) => verdict(p, now) !== 'pass')
  const good = (p: ScoredPart) => p.truth === 'good',
    undecided = (p: ScoredPart) => p.truth === 'undecided'
  return {
    pass,
    review,
    fail,
    unknown: uncalled.filter((p) => to.reviewAt < p.floor),
    missed: parts.filter(
      (p) => !good(p) && !undecided(p) && !p.foundByOthers && !reaches(p.defectScore, to.reviewAt),
    ),
    // Such a part is caught by luck: the next one may have this defect alone.
    onlyByOthers: parts.filter(
      (p) => p.truth === 'defective' && p.foundByOthers && !reaches(p.defectScore, to.reviewAt),
    ),
    falseCalls: [...review, ...fail].filter(good),
    falseRejects: fail.filter(good),
    saved: released.filter(good),
    undecidedReleased: released.filter(undecided),
  }
}

export type Outcome = ReturnType<typeof outcome>

/** Where a part stands on the axis: a defective one at its defect, not at a false call beside it. */
export const plotted = (p: ScoredPart) => (p.truth === 'defective' ? p.defectScore : p.score)

/** The values that a threshold may take. lowest is the recipe's report_at. */
export const rangeOf = (which: keyof Thresholds, t: Thresholds, lowest: number) =>
  which === 'reviewAt' ? [lowest, Math.min(t.rejectAt, 1)] : [t.reviewAt, 1]

/** Moves one threshold. It stops at the other, so that nothing changes unnoticed. */
export function moved(
  which: keyof Thresholds,
  t: Thresholds,
  lowest: number,
  to: number,
): Thresholds {
  const [min, max] = rangeOf(which, t, lowest)
  return { ...t, [which]: Math.min(Math.max(Math.round(to * 1000) / 1000, min), max) }
}

export const same = (a: Thresholds, b: Thresholds) =>
  a.reviewAt === b.reviewAt && a.rejectAt === b.rejectAt

export const asYAML = (t: Thresholds) =>
  `review_at: ${t.reviewAt}${t.rejectAt === never ? '' : `, reject_at: ${t.rejectAt}`}`
