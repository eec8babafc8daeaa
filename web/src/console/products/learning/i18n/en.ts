// The English texts of learning from decisions.
export const en = {
  version: (v: string) => `Version ${v}`,
  good: 'Good',
  working: 'Working. The line has priority, so this takes longer on a busy node.',
  recipes: 'Product',
  model: (label: string, images: number) =>
    `The active model ${label} has learned ${images} images.`,
  learning: 'Learning',
  learn: 'Learn from today’s decisions',
  decisions: (good: number, bad: number) =>
    `Decided since this version was made: ${good} good, ${bad} defective.`,
  retractedNow: (n: number) =>
    `Training images whose decision no longer stands: ${n}. Learn again to remove them.`,
  outcome: {
    better: 'The new version is better',
    trade_off: 'The new version misses held-out defects that are found today',
    extended: 'The new version has new images, classes or another grade',
    corrected: 'The new version drops retracted decisions',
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
    corrected: 'Next: activate it, because the active version may pass such defects.',
    not_better:
      'Next: decide more parts and learn again. Each kind of wrongly flagged part needs several examples.',
    loses_defects:
      'Next: check the decisions below, and those on good parts that look like them. ' +
      'If all are right, confirm more such defects.',
    recalibrated: 'Next: compare the share of flagged parts, and activate it.',
    awaits_review: 'It may be right. Next: decide them in the review queue, and learn again.',
    too_few: 'Next: decide parts in the review queue.',
  },
  expected: 'Expected, from all held-out images',
  rate: 'Rate',
  interval: '95 % interval',
  seen: 'Seen',
  falseCallRate: 'Wrongly flagged, of good parts',
  escapeRate: 'Escapes, of defective parts',
  unknown: 'unknown',
  onTheLine: 'Measured on the line',
  lineBasis: (called: number, calls: number, passed: number, checks: number) =>
    `Flagged frames: ${called}, decided: ${calls}. Passed frames: ${passed}, decided spot checks: ${checks}.`,
  checksWait: (n: number) => `Spot checks that wait for review: ${n}.`,
  atLeast: (percent: string, returned: number) =>
    `At least ${percent} % of the defects have passed. Parts that came back as defective: ${returned}.`,
  decideSpotChecks:
    'Flagged parts alone do not show escapes. To find out, decide more spot checks and flagged parts.',
  noSpotChecks:
    'Nobody sees the parts that pass. To measure the rates, add spot_check: 1/20 to the recipe.',
  threshold: (score: string) =>
    `Its threshold, ${score} in training, is built in: on the line this version flags a defect from a score of 0.5.`,
  reviewShare: (percent: number, parts: number) =>
    `The review share is ${percent} % of ${parts ? `the line’s last ${parts} parts` : 'the first version’s good parts'}.`,
  inReview: (n: number) =>
    `Passed frames that it flags, and that wait for review: ${n}. No part is on hold.`,
  onlyIndependent:
    'Escapes count only defects that no model has selected, because flagged ones are the easy ones.',
  findEscapes:
    'To find out what it misses, decide spot checks, or give “assayd learn” a folder with bad parts that a person has chosen.',
  callsFewer: 'It flags fewer parts, so it may miss more. To miss less, raise review_share.',
  hasClassifier: 'It has a classifier.',
  namesClasses: (names: string) => `It names these classes: ${names}.`,
  change: (recipe: string, rule: string, to: string, from: string) =>
    `Activation changes product ${recipe}, ${rule}: ${to}, was ${from}.`,
  doubtful:
    'The model disagrees with these labels, and may well be wrong. Look at each part, and change a label only if the part shows that you should.',
  doubtfulImage: 'A label that the model contradicts',
  defective: 'Defective',
  measure: 'Measure',
  active: (v: string) => `Version ${v} (active)`,
  candidate: 'Candidate',
  outOf: (n: number, total: number) => `${n} of ${total}`,
  falseCalls: 'New good parts wrongly flagged, held out',
  missed: 'New confirmed defects missed, held out',
  found: 'All confirmed defects found',
  passedCalled: 'Parts flagged that had passed',
  callRate: 'Parts flagged without a confirmed defect',
  added: (good: number, bad: number, operator: string) =>
    `Learned: ${good} good, ${bad} defective.${operator && ` Decided by ${operator}.`}`,
  unused: (disputed: number, unusable: number, retracted: number) =>
    `Not used: ${disputed} disputed, ${unusable} without a usable image, ${retracted} retracted.`,
  noDefects:
    'No confirmed defect was found, so nothing shows that this version finds defects. Try a known bad part first.',
  outliers: (n: number) =>
    `Outliers learned as good: ${n}. Frames like these would pass. ` +
    'If one shows an empty fixture or a bad part, withdraw its decision and learn again.',
  outlier: 'An outlier that was learned as good',
  lost: 'A confirmed defect that would pass',
  activate: (v: string) => `Activate version ${v}`,
  activated: (v: string) => `Version ${v} is active.`,
  step: 'Learn, and compare with the active version',
}
