// The English texts of a product's tab Images.
import { byValue, count } from '../../../i18n/helpers.ts'

export const en = {
  mistakes: {
    outOf: (n: number, of: number) => `${n} of ${of}`,
    units: {
      images: (figure: string) => `${figure} images`,
      objects: (figure: string) => `${figure} objects`,
      both: (figure: string) => `${figure} objects and unmarked images`,
    },
    objectsAsParts:
      'Each marked object counts as a bad part. Any other image counts as one part, however many objects it shows.',
    both: (missed: string, falseCalls: string) => `Missed ${missed}, false calls ${falseCalls}`,
    onlyBad: (missed: string) => `Missed ${missed}`,
    onlyGood: (falseCalls: string) => `False calls ${falseCalls}`,
    untested: (n: number) => `Labelled images that are not tested yet: ${n}.`,
    nothingJudged: (n: number) => `Untested: the product refuses to judge its bad images (${n}).`,
    nothingHeldOut: (n: number) =>
      `Untested: the model has learned all labelled images (${n}), so none is left to test it.`,
    aside: (notes: string[]) => `(${notes.join(', ')})`,
    notes: {
      fitted: (n: number) => `limits set from ${n} of these images`,
      taught: (n: number) => `${n} taught`,
      notHeldOut: (n: number) => `${n} more taught, but not counted`,
      badFromLine: (n: number) => `${n} bad from the line`,
      refusedBad: (n: number) => `${n} more bad, but not judged`,
      pending: (n: number) => `${n} not tested yet`,
    },
    fitted: (n: number) =>
      `The settings were chosen on ${n} of these images, so new parts may do worse. Add other images for a fair test.`,
  },
  tested: 'Tested version',
  activeVersion: 'Active version',
  draft: (n: number) => `Draft ${n}, not released`,
  needsBadImages: 'The line only ejects, so the gate needs bad images from you to test a change.',
  reviewDraft: 'See what the draft changes',
  labels: {
    good: 'Good',
    bad: 'Bad',
    unlabelled: 'Not confirmed',
  },
  mistake: byValue({
    missed: 'Missed',
    flagged: 'False call',
    not_judged: 'Not judged',
  }),
  stoppedByAccident: 'Bad, stopped for another fault',
  heldOutHint:
    'This image was taught, so its score comes from a model that had not seen it. The heatmap and the verdict below come from the finished model, which knows the image.',
  learnedHint:
    'The model was taught with this part, so the score is too good. Teach again to get a fair score.',
  score: (score: string) => `Score ${score}`,
  judging: 'Judging the image',
  heatmap: 'Heatmap',
  mark: 'Mark defects',
  markHint: 'Drag a tight box around each defect. Each box is saved at once.',
  removeBox: (n: number) => `Remove box ${n}`,
  position: (n: number, total: number) => `Image ${n} of ${total}`,
  previous: 'Previous',
  next: 'Next',
  select: (name: string) => `Select ${name}`,
  selectShown: 'Select all shown',
  unselect: (n: number) => `Unselect ${n}`,
  showMore: (n: number) => `Show more (${n} left)`,
  actions: {
    good: 'Label as good',
    bad: 'Label as bad',
    teaching: 'Use for teaching',
    testing: 'Reserve for testing',
    clearBoxes: 'Remove the boxes',
    remove: 'Remove',
  },
  actionTitle: (action: string, n: number) => `${action}: ${count(n, 'image')}`,
  weakensGate:
    'This weakens the test of later releases, so the audit log records it. If the product has a release rule, only an admin may do it.',
  exclusion: {
    title: 'Give a reason',
    why: 'This change takes images out of a count by which releases are checked. Under a release rule, the next release shows your reason.',
    submit: 'Change the images',
  },
  leftOut: (names: string) =>
    `These parts did not pass or were judged bad, so they were not labelled good: ${names}. Open each image under Images, look at its marks, and label it there.`,
  parts: {
    good: 'Good parts',
    bad: 'Bad parts',
  },
  imagesOf: { good: 'Images of good parts', bad: 'Images of bad parts' },
  shows: { view: 'View', reference: 'Template' },
  reserveNew: 'Reserve new images for testing',
  otherUse: (names: string) =>
    `The product already has these images, and they keep their use: ${names}.`,
  added: (added: number, known: number) =>
    `Added: ${added}.${known ? ` Already there: ${known}.` : ''}`,
  noTruth: (n: number) => `Left out, because no decision says what the image shows: ${n}.`,
  missing: (n: number) => `Entries whose image is not kept, and cannot be tested: ${n}.`,
  dropped: (n: number) => `Older images that were dropped to make room: ${n}.`,
  conflict:
    'Somebody else has changed these labels in the meantime, so your change was not saved. Look at them again.',
  boxQuestion: {
    title: 'What do the boxes mark?',
    found: (n: number) => `The folder was given as good, but has boxes in ${count(n, 'image')}.`,
    parts: 'They mark parts',
    defects: 'They mark defects',
    effect:
      'Boxes around parts leave their images good, and serve to count or find the parts. A box around a defect makes its image bad.',
  },
  strip: {
    selected: (n: number) => `${n} selected`,
    arriving: (n: number) => `Adding ${count(n, 'image')}…`,
    notAdded: (n: number) => `Not added to the product’s images: ${n}.`,
    discard: 'Do not add them',
    dismiss: 'Close the note',
  },
  collect: {
    title: 'Collect from the line',
    effect:
      'Teaching needs whole images, but most passed parts are kept reduced. Assay keeps the next parts whole, and you then confirm which of them are good. The inspection does not change.',
    count: 'Number of parts',
    countHint: 'If a part has several views, each view counts.',
    start: (n: number) => `Collect the next ${count(n, 'part')}`,
    waiting: (n: number) =>
      `Waiting for ${count(n, 'more part')} from the line. You can close this page meanwhile.`,
    stop: 'Stop collecting',
    collected: 'Collected images',
    toConfirm: (n: number) => `${count(n, 'image')} to confirm`,
    confirmHint:
      'Label or remove each bad part, and confirm the rest. The highest scores come first.',
    notPassed: (n: number) => `${count(n, 'image')} that did not pass`,
    notPassedHint:
      'These parts may be bad. To label one as good, open its image and look at the marks first.',
    notPassedImages: 'Images that did not pass',
    moving: 'You can confirm once all images have arrived and are tested.',
    confirm: (n: number) => `Confirm these ${n} as good`,
  },
  teach: {
    action: 'Teach again',
    tool: (tool: string) => `Teach ${tool} again`,
    withDecisions: (n: number, tool: string) =>
      `Teach${tool && ` ${tool}`} with ${count(n, 'decision')}`,
    outliers: (n: number) =>
      `Operators judged ${count(n, 'unusual image')} good, and parts like these would pass. ` +
      'If one shows an empty fixture or a bad part, label it bad or withdraw its decision, and teach again.',
    outlierImages: 'Unusual images that were judged good',
    acceptOutliers: 'These parts are good',
    mark: (n: number) => `Mark the defects in ${count(n, 'image')}`,
    step: 'Teaching from the product’s images',
    relabelled: (n: number) =>
      `The label of ${count(n, 'taught image')} has changed, but the model still follows the old label. Teach again.`,
    refusedGood: (n: number) =>
      `The line would refuse ${count(n, 'good image')}. Teach again, and Assay offers wider limits where they help.`,
  },
  comparison: {
    title: 'On parts that are new to both',
    active: 'Active model',
    candidate: 'New model',
    falseCalls: 'Good images flagged',
    missed: 'Bad images missed',
    missedObjects: 'Bad objects missed',
    callRate: 'The line’s parts flagged without a known defect',
    outOf: (n: number, total: number) => `${n} of ${total}`,
    lost: (n: number) =>
      `The new model passes ${count(n, 'bad image')} that the active model finds, so the gate will object. ` +
      'Check these labels, and those of good parts that look like them.',
    lostImages: 'Bad images that would pass',
    missedHeldOut: (n: number) =>
      `The new model finds ${count(n, 'bad image')} only because it has learned them, so it may miss similar defects that the active model finds.`,
    missedImages: 'Bad images whose like may be missed',
    inReview: (n: number) =>
      `The new model flags ${count(n, 'image')} that had passed. They wait for review, and no part is on hold.`,
    callsFewer: 'It flags fewer parts, so it may miss more. To miss less, lower the threshold.',
    about: 'About this comparison',
    heldOut:
      'Each image was judged by a model that had not learned its part. Flagged defects are the easy ones, so these counts give no rate of missed defects.',
    reviewShare: (percent: number, parts: number) =>
      `The review share is ${percent} % of ${parts ? `the line’s last ${parts} parts` : 'the ordinary good parts for teaching'}.`,
  },
  limits: {
    title: 'Good images that are refused',
    intro:
      'Wider limits would admit these images. If the focus or the light has drifted, mend that instead.',
    names: byValue({
      'image.min_mean': 'Lowest brightness',
      'image.max_mean': 'Highest brightness',
      'image.min_contrast': 'Lowest contrast',
      'image.min_sharpness': 'Lowest sharpness',
      'reference.area_px': 'Area of the part, px',
      'reference.length_px': 'Length of the part, px',
    }),
    change: (name: string, from: string, to: string, n: number) =>
      `${name}: ${from} → ${to}, for ${count(n, 'image')}`,
    measuring: 'Measuring the refused images',
    admitted: 'Good images that would be admitted',
    wouldPass: (n: number) => `Bad images that would then pass: ${n}.`,
    reduced: (images: number, frames: number) =>
      `Reduced images that could no longer be judged: ${images} of this product’s images, and ${frames} of recorded parts.`,
    action: 'Widen these limits in the draft',
    stillRefused: (n: number) => `Good images that stay refused: ${n}`,
    stillRefusedHint:
      'Check their labels. No limit is widened for an image that is blank, or whose part is not found, sticks out of the inspected area, or could be two parts.',
  },
  result: {
    title: 'Test result',
    empty: 'There is nothing to test yet. Add images, and label them as good or bad.',
    progress: (done: number, total: number) => `Testing: ${done} of ${total} images`,
    stopped: 'The test has stopped, and is tried again after five minutes.',
    needsEngineer: (n: number) =>
      `Images that will be tested when an engineer opens this page: ${n}.`,
    mistakes: 'Mistakes',
    notJudged: (n: number) => `Not judged: ${n}`,
    misclassified: 'Images that get another class than their label',
    noMistake: 'No image is misjudged.',
    comparison: 'Active version → draft',
  },
  advice: {
    title: 'What would help next',
    moreGood: (n: number, advised: number) =>
      `Teach more good parts. You have ${n}, and a line should have about ${advised}.`,
    moreBad: (n: number) =>
      `Add more bad parts that a person has found. You have ${n}, and fewer than 30 say little about the next defect.`,
    smallerRegion:
      'Check a smaller box, or divide it into a grid. A marked defect is narrower than three of the model’s pixels.',
  },
  allImages: 'All images',
  testSet: 'Images shown',
  namedSet: (name: string) => `Images “${name}”`,
  more: 'More ways to add',
  own: 'The operators’ decisions add images too. Every change is tested on the product’s labelled images, whatever their use.',
  other:
    'These images are kept apart from the product’s own. To test on them, run a replay under Versions.',
  filter: 'Filter',
  filters: {
    all: 'All',
    good: 'Good',
    bad: 'Bad',
    teaching: 'For teaching',
    testing: 'For testing',
    escape: 'Missed on the line',
    falseCall: 'False calls on the line',
  },
  add: 'Add',
  keepApart: 'Keep images apart',
  addDecided: 'Add parts that operators decided',
  label: 'Name for these images',
  labelHint: 'For example “golden”. You add the images in the next step.',
  delete: 'Delete these images',
  deleteTitle: (name: string) => `Delete the images “${name}”`,
}
