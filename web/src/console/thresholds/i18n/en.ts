// The English texts of the chart that sets the thresholds.
import { count } from '../../../i18n/helpers.ts'

export const en = {
  class: 'Class',
  last: 'Parts from the line',
  reload: 'Reload',
  leftOut: (reason: string[]) => `Left out: ${reason.join(', ')}.`,
  notJudged: (n: number) => `${n} not judged`,
  otherModel: (n: number) => `${n} of another model version`,
  otherSettings: (n: number) => `${n} of another template, alignment or tiling`,
  title: 'Drag the threshold',
  about: 'About this chart',
  wildcard: 'All defects',
  otherClasses: 'All other defects',
  basis: (model: string) =>
    `The chart shows the product’s images and the line’s latest parts. Model: ${model}.`,
  chartHint:
    'Drag a line, or use the arrow keys (with Shift: 0.001). Click a bar to see its images. Each row has its own scale.',
  floor: (at: number) => `Scores below ${at} are not recorded.`,
  bar: (truth: string, from: string, to: string, n: number) =>
    `${truth}, ${from} to ${to}: ${count(n, 'part')}`,
  proposal: (at: number) => `The proposal is to review at ${at}.`,
  proposedFail: (at: number) => `Parts would fail at ${at}.`,
  atThreshold: 'At this threshold',
  details: 'Confidence and details',
  limits: 'Confidence limits',
  source: 'Source',
  sources: {
    chosen: 'Test images',
    held_out: 'Taught images',
    recorded: 'Kept from the line',
    learned: 'Taught, but not tested fairly',
    line: 'Latest parts',
  },
  flagged: 'False calls',
  missed: 'Missed',
  outOf: (n: number, of: number) => `${n} of ${of}`,
  upTo: (percent: number) => `up to ${percent} %`,
  undecided: (flagged: number, of: number) => `Undecided: ${flagged} of ${of} flagged.`,
  limitHint:
    '“Up to” is the limit at 95 % confidence. It is too low if you choose the threshold on these same images, ' +
    'and an unknown kind of defect may score lower. ' +
    'Each taught image was scored by a model that had not seen it.',
  keepsShare: (percent: number, parts: number) =>
    `If you teach again, the new model may also flag ${percent} % of good parts, as measured on ${parts}.`,
  undecidedCountAsGood: (n: number) =>
    `Fewer than 50 good parts are confirmed, so the flagged parts that nobody has decided count as good: ${n}.`,
  marginNotKept: (parts: number) =>
    `If you teach again, set this threshold again too. Teaching lowers it to just above the highest score of the ${parts} good parts.`,
  save: 'Save and release',
  releaseDraft: 'Release the draft with this threshold',
  saved: 'Released. The new version is active at all stations.',
  noScore: (n: number) => `${n} without a score`,
  truth: {
    good: 'Good',
    defective: 'Bad',
    other_defect: 'Other defect',
    undecided: 'Undecided',
  },
  reviewAt: 'Review at',
  rejectAt: 'Fail at',
  reject: 'Fail automatically',
  reset: 'Reset',
  useProposal: 'Use the proposal',
  noProposal:
    'No proposal yet. It needs 5 bad parts with a defect of this class and some good parts. For a taught model, 50 good parts are enough too.',
  wouldHave: (n: number) => `What would have happened to ${count(n, 'part')}`,
  parts: 'Parts',
  current: 'Current',
  draft: 'New',
  figure: {
    pass: 'Passed',
    review: 'Flagged for review',
    fail: 'Failed',
    unknown: 'Unknown: score not recorded',
    missed: 'Missed',
    onlyByOthers: 'Defect missed, part flagged for another',
    falseCalls: 'False calls',
    falseRejects: 'Good, failed',
    saved: 'Good, no longer flagged',
    undecidedReleased: 'Undecided, no longer flagged',
  },
  escapes: {
    unknown:
      'The share of missed defects is unknown. To find out, decide spot checks and flagged parts, including ejected ones.',
    rate: (value: string, low: string, high: string) => `${value} % (${low} – ${high} %)`,
    current: (rate: string) => `Missed today, by spot checks: ${rate}.`,
    proposed: (rate: string) => `As proposed: ${rate}.`,
  },
  onlyKnown:
    'Only defects that operators found can count as missed. Undecided parts may have more.',
  reason: 'Reason for the change',
  accept: (risks: string[]) => `I accept: ${risks.join('; ')}`,
  saving: 'Saving…',
  confirmedPasses: (score: string) =>
    `a confirmed defect that scored ${score} is no longer flagged`,
  cannotSave: 'Only an engineer with access to all lines may save this threshold.',
}
