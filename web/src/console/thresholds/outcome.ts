// What thresholds would have done. internal/teach/thresholds/propose.go does the same, and its
// testdata/outcomes.json tests both.
import type { ScoredPart, SourceCounts, Thresholds } from '../../wire.gen.ts'
import { countMistakes, mistakeOf, type Counted } from '../collection/mistakes.ts'

export const truths = ['good', 'defective', 'other_defect', 'undecided'] as const

/** The reject_at that no score reaches. */
export const neverReject = 2

/** The node compares in float32, as models compute. */
export const reaches = (score: number, threshold: number) =>
  Math.fround(score) >= Math.fround(threshold)

function verdict(part: ScoredPart, thresholds: Thresholds): 'pass' | 'review' | 'fail' {
  if (
    reaches(part.score, thresholds.rejectAt) ||
    reaches(part.countScore, thresholds.reviewAt) ||
    part.others.endsWith('FAIL')
  ) {
    return 'fail'
  }
  return reaches(part.score, thresholds.reviewAt) || !part.others.endsWith('PASS')
    ? 'review'
    : 'pass'
}

/** How a part counts. A bad part is missed if only a false call beside its defect stops it. */
function countedAt(part: ScoredPart, at: Thresholds): Counted {
  if (part.truth === 'TRUTH_UNDECIDED') return { label: 'unlabelled' }
  const isGood = part.truth === 'TRUTH_GOOD'
  const isCalled = isGood
    ? verdict(part, at) !== 'pass'
    : part.foundByOthers || reaches(part.defectScore, at.reviewAt)
  return { label: isGood ? 'good' : 'bad', verdict: isCalled ? 'REVIEW' : 'PASS' }
}

/** The parts behind each figure. */
export function simulate(parts: ScoredPart[], current: Thresholds, to: Thresholds) {
  const [uncalled, review, fail] = ['pass', 'review', 'fail'].map((v) =>
    parts.filter((part) => verdict(part, to) === v),
  )
  const pass = uncalled.filter((part) => to.reviewAt >= part.floor)
  const noLongerCalled = pass.filter((part) => verdict(part, current) !== 'pass')
  const good = (part: ScoredPart) => part.truth === 'TRUTH_GOOD'
  const undecided = (part: ScoredPart) => part.truth === 'TRUTH_UNDECIDED'
  return {
    pass,
    review,
    fail,
    unknown: uncalled.filter((part) => to.reviewAt < part.floor),
    missed: parts.filter((part) => mistakeOf(countedAt(part, to)) === 'missed'),
    // Such a part is caught by luck: the next one may have this defect alone.
    onlyByOthers: parts.filter(
      (part) =>
        part.truth === 'TRUTH_DEFECTIVE' &&
        part.foundByOthers &&
        !reaches(part.defectScore, to.reviewAt),
    ),
    falseCalls: [...review, ...fail].filter((part) => mistakeOf(countedAt(part, to)) === 'flagged'),
    falseRejects: fail.filter(good),
    saved: noLongerCalled.filter(good),
    undecidedReleased: noLongerCalled.filter(undecided),
  }
}

export type Outcome = ReturnType<typeof simulate>

export const countFlagged = (parts: ScoredPart[], at: Thresholds) =>
  parts.filter((part) => verdict(part, at) !== 'pass').length

/** The mistakes of some thresholds, for each source that has a labelled part. */
export function countBySource(parts: ScoredPart[], at: Thresholds): SourceCounts[] {
  const labelled = parts.filter(({ truth }) => truth !== 'TRUTH_UNDECIDED')
  return [...new Set(labelled.map(({ source }) => source))].sort().map((source) => {
    const own = labelled.filter((part) => part.source === source)
    const { good, falseCalls, bad, missed } = countMistakes(own.map((part) => countedAt(part, at)))
    return { source, good, flagged: falseCalls, bad, missed }
  })
}

/** Whether the counts support an upper limit. Those of the line do not, because a model chose which parts were decided. */
export const isFairSample = ({ source }: SourceCounts) =>
  source === 'SCORE_SOURCE_CHOSEN' || source === 'SCORE_SOURCE_HELD_OUT'

/** A defective part is plotted at the score of its defect, not at that of a false call beside it. */
export const plottedScore = (part: ScoredPart) =>
  part.truth === 'TRUTH_DEFECTIVE' ? part.defectScore : part.score

/** The values that a threshold may take. reportAt is the recipe's report_at. */
export const allowedRange = (
  threshold: keyof Thresholds,
  thresholds: Thresholds,
  reportAt: number,
) =>
  threshold === 'reviewAt' ? [reportAt, Math.min(thresholds.rejectAt, 1)] : [thresholds.reviewAt, 1]

/** Moves one threshold. It stops at the other, so that nothing changes unnoticed. */
export function moveThreshold(
  threshold: keyof Thresholds,
  thresholds: Thresholds,
  reportAt: number,
  to: number,
): Thresholds {
  const [min, max] = allowedRange(threshold, thresholds, reportAt)
  return { ...thresholds, [threshold]: Math.min(Math.max(Math.round(to * 1000) / 1000, min), max) }
}

export const equalThresholds = (a: Thresholds, b: Thresholds) =>
  a.reviewAt === b.reviewAt && a.rejectAt === b.rejectAt
