// The English texts of learning from decisions.
export const en = {
  good: 'Good',
  working: 'Working. The line has priority, so this takes longer on a busy node.',
  recipes: 'Product',
  learning: 'Operators’ decisions',
  learn: 'Teach again with decisions',
  decisions: (good: number, bad: number) => `New: ${good} good, ${bad} bad`,
  retractedNow: (n: number) =>
    `Taught images whose decision no longer stands: ${n}. Teach again to remove them.`,
  outcome: {
    better: 'The new model is better',
    trade_off: 'The new model misses defects that are found today',
    extended: 'The new model has new images, classes or another grade',
    corrected: 'The new model drops retracted decisions',
    not_better: 'Not proposed: it is not better',
    loses_defects: 'Not proposed: confirmed defects would pass',
    recalibrated: 'The new threshold is nearer to the review share',
    awaits_review: 'Not proposed yet: it flags parts that had passed',
    too_few: 'Nothing is new',
  },
  next: {
    better: 'Next: activate it.',
    trade_off: 'Weigh the missed defects against the rest before you activate it.',
    extended: 'It is not measurably better.',
    corrected: 'Next: activate it, because the active model may pass such defects.',
    not_better:
      'Next: decide more parts and teach again. Each kind of wrongly flagged part needs several examples.',
    loses_defects:
      'Next: check the decisions below, and those on good parts that look like them. ' +
      'If all are right, confirm more such defects.',
    recalibrated: 'Next: compare the share of flagged parts, and activate it.',
    awaits_review: 'It may be right. Next: decide them in the review queue, and teach again.',
    too_few: 'Next: decide parts in the review queue.',
  },
  expected: 'Expected on new parts',
  details: 'Expected rates and details',
  rate: 'Rate',
  interval: '95 % interval',
  seen: 'Seen',
  falseCallRate: 'False calls, of good parts',
  escapeRate: 'Missed, of bad parts',
  unknown: 'unknown',
  onTheLine: 'Measured on the line',
  lineBasis: (called: number, calls: number, passed: number, checks: number) =>
    `Flagged images: ${called}, decided: ${calls}. Passed images: ${passed}, decided spot checks: ${checks}.`,
  checksWait: (n: number) => `Spot checks that wait for review: ${n}.`,
  atLeast: (percent: string, returned: number) =>
    `At least ${percent} % of the defects have passed. Parts that came back as defective: ${returned}.`,
  decideSpotChecks:
    'Flagged parts alone do not show what is missed. To find out, decide more spot checks and flagged parts, including ejected ones.',
  noSpotChecks:
    'Nobody sees the parts that pass. To measure the rates, turn on spot checks under Checks, Advanced.',
  threshold: (score: string) =>
    `Its threshold, ${score} in teaching, is built in: on the line this model flags a defect from a score of 0.5.`,
  reviewShare: (percent: number, parts: number) =>
    `The review share is ${percent} % of ${parts ? `the line’s last ${parts} parts` : 'the first model’s good parts'}.`,
  inReview: (n: number) =>
    `Passed images that it flags, and that wait for review: ${n}. No part is on hold.`,
  onlyIndependent:
    'Each part was judged by a model that had not seen it. Only defects that no model has selected count, because flagged ones are the easy ones.',
  findEscapes: 'To find out what it misses, decide spot checks, or add bad images for testing.',
  callsFewer:
    'It flags fewer parts, so it may miss more. To miss less, lower the threshold afterwards.',
  hasClassifier: 'It has a classifier.',
  namesClasses: (names: string) => `It names these classes: ${names}.`,
  change: (recipe: string, rule: string, to: string, from: string) =>
    `Activation changes product ${recipe}, ${rule}: ${to}, was ${from}.`,
  allDefects: 'all defects',
  reviewAt: (at: number) => `review at ${at}`,
  reviewAndFailAt: (review: number, fail: number) => `review at ${review} and fail at ${fail}`,
  doubtful:
    'The model disagrees with these labels, and may well be wrong. Look at each part, and change a label only if the part shows that you should.',
  doubtfulImage: 'A label that the model contradicts',
  defective: 'Bad',
  measure: 'Measure',
  active: 'Active model',
  candidate: 'New model',
  outOf: (n: number, total: number) => `${n} of ${total}`,
  falseCalls: 'False calls on new good parts',
  missed: 'New confirmed defects missed',
  found: 'All confirmed defects found',
  passedCalled: 'Parts flagged that had passed',
  callRate: 'Parts flagged without a confirmed defect',
  added: (good: number, bad: number, operator: string) =>
    `Taught: ${good} good, ${bad} bad.${operator && ` Decided by ${operator}.`}`,
  unused: (disputed: number, unusable: number, retracted: number) =>
    `Not used: ${disputed} disputed, ${unusable} without a usable image, ${retracted} retracted.`,
  noDefects:
    'No confirmed defect was found, so nothing shows that this model finds defects. Try a known bad part first.',
  outliers: (n: number) =>
    `Outliers taught as good: ${n}. Images like these would pass. ` +
    'If one shows an empty fixture or a bad part, withdraw its decision and teach again.',
  outlier: 'An outlier that was taught as good',
  lost: 'A confirmed defect that would pass',
  activate: 'Activate the new model',
  activated: 'The new model is active.',
  step: 'Teach, and compare with the active model',
}
