// The English texts of a product's versions, tests and models.
import { count } from '../../../i18n/helpers.ts'
import { words } from './words.en.ts'

export const en = {
  words,
  allModels: 'All models',
  tabs: {
    replays: 'Replays',
    containment: 'Containment',
    models: 'Model versions',
  },
  draft: (id: number | string) => `Draft ${id}`,
  openDrafts: (n: number) => count(n, 'draft'),
  active: 'Active',
  retired: 'Retired',
  notReleased: 'Not released',
  state: 'State',
  by: 'By',
  reason: 'Reason',
  actions: 'Actions',
  previousPage: 'Previous',
  nextPage: 'Next',
  imageGone: 'The image is not available.',
  onlyAllLines: 'Replay reports cover all lines, and your account is limited to some of them.',
  summary: {
    retired: 'This product is retired. No station can use it. Its history is kept.',
    notReleased: 'No version has been released.',
  },
  frames: {
    from: 'From',
    to: 'Until (empty: now)',
    lot: 'Lot',
    line: 'Line',
    station: 'Station',
    all: 'all',
  },
  version: (n: number) => `Version ${n}`,
  activeVersion: (n: number) => `Version ${n} (active)`,
  history: {
    title: 'Released versions',
    name: 'Version',
    showAll: (n: number) => `Show all ${n}`,
    changed: 'What changed',
    model: (title: string) => `Model ${title}`,
    changes: {
      rollback: 'Rollback',
      checksChanged: 'Checks',
      modelChanged: 'Model',
      thresholdsChanged: 'Threshold',
    },
  },
  rollback: {
    action: 'Roll back',
    toThis: 'Roll back to this',
    title: (n: number) => `Roll back to version ${n}`,
    bringBack: 'Bring back',
    bringBackTitle: (name: string) => `Bring back ${name}`,
    effect: (n: number) =>
      `All stations will inspect with the checks, thresholds and models of version ${n}.`,
    oneStep:
      'One step back needs no test and no second person. It may pass a defect that was confirmed since.',
    further:
      'This is more than one step back, so it is checked like a new change. If the gate objects, the change is kept as a draft.',
  },
  retire: {
    action: 'Retire',
    title: (name: string) => `Retire ${name}`,
    effect:
      'No station can use this product afterwards. Its versions, results and images are kept, ' +
      'and you can bring it back.',
    force: 'Even if a station has used it in the last 10 minutes. That station will stop.',
  },
  drafts: {
    title: 'Drafts',
    name: 'Draft',
    none: 'No draft is open.',
    showClosed: (n: number) => `Show ${n} closed`,
    onlyOpen: 'Hide closed',
    states: {
      open: 'Not released',
      stale: 'Out of date',
      released: 'Released',
      discarded: 'Discarded',
    },
    saved: (by: string, at: string) => `Saved by ${by}, ${at}`,
    released: (by: string, at: string) => `${by} released this draft to all stations on ${at}.`,
    discarded: (by: string, at: string) => `${by} discarded this draft on ${at}.`,
    alsoChanges: (names: string) => `A release also changes these products: ${names}.`,
    refused:
      'The gate blocked the change, and kept it as this draft. Nothing has changed on the line.',
    stale:
      'The product has changed since this draft was saved, so the draft cannot be released. ' +
      'Open the product, and make the change again.',
    cannotJudge: 'This draft cannot inspect an image.',
    test: 'See its mistakes',
    edit: 'Edit',
    discard: 'Discard',
    discardTitle: (id: number) => `Discard draft ${id}`,
    discardEffect: 'Nothing changes on the line. You can open the draft again.',
    reopen: 'Open again',
  },
  compare: {
    title: 'Changes',
    before: 'Before',
    after: 'After',
    nothing: 'Nothing',
    asYaml: 'Advanced: the change as YAML',
    wholeFile: 'Show the whole file',
    noImage: 'No such image.',
    allImages: (n: number) => `Show all ${n}`,
  },
  release: {
    action: 'Release',
    title: (id: number) => `Release draft ${id}`,
    effect: 'All stations inspect with this draft from their next part on. You can roll it back.',
    waiting: 'Checking and loading. Beside a busy line, this can take minutes.',
    rule: (name: string, demands: string) => `Release rule of ${name}: ${demands}`,
    maxEscapes: (n: number) =>
      n === 0 ? 'no missed defects' : `at most ${count(n, 'missed defect')}`,
    maxFalseCalls: (percent: number) => `at most ${percent} % of good images wrongly flagged`,
    secondPerson: 'released by a second person',
    ready: 'Ready to release',
    meetsRule: 'The draft meets the release rule, and still finds the confirmed defects.',
    losesNothing: 'The draft finds every confirmed defect that the active version finds.',
    nothingToCheck:
      'There was nothing to check it against: no release rule and no confirmed defect applies. ' +
      'A replay shows what it would change.',
    notChecked: 'Not checked yet',
    pending: (sets: string) =>
      `There is no current replay on the images “${sets}”. Run one now, or the release runs it first.`,
    blocked: 'This draft cannot be released as it is',
    needsSecondPerson: 'This draft passed its tests, and needs a second person',
    seeReport: 'See the replay',
    sign: 'Sign as author',
    onlyAdmin: 'Only an admin can override the release rule.',
    acceptImages: 'Accept these images…',
    acceptImage: (name: string) => `I accept: ${name}`,
    acceptAction: 'Accept and release',
    acceptHint:
      'The images stay bad. Your consent holds for this release only, and the audit log records it.',
    override: 'Override…',
    overrideTitle: (id: number) => `Release draft ${id} despite the objections`,
    overrideAction: 'Override and release',
    overridesUnseen: 'The override also covers whatever the replays that are still missing find.',
    accept: 'I accept this. The audit log marks the release as an override, with my name.',
  },
  replays: {
    name: (id: string) => `Replay ${id}`,
    ofDraft: 'All replays of this draft',
    none: 'There is no replay yet.',
    start: 'Run a replay',
    run: 'Start',
    effect:
      'A replay judges images again, and compares the verdicts. It changes nothing on the line.',
    judgeWith: 'Judged by',
    images: 'Images',
    sources: { testSet: 'Labelled images', recorded: 'Recorded images', live: 'Live images' },
    sourceHints: {
      testSet:
        'Images that are known to be good or defective. Only these count for a release rule.',
      recorded:
        'What the line has inspected. Passed parts count as far as the product keeps their images.',
      live: 'The draft also sees the images that arrive from now on. Its verdicts are only recorded.',
    },
    counting: 'Counting the reduced images…',
    allReducedServe: (n: number) => `Reduced images: ${n}. They have the pixels that are needed.`,
    reducedLackPixels: (n: number) =>
      `Images that will stay unjudged: ${n}. They were kept reduced and lack pixels that are needed now, or their node is away.`,
    noSets: 'This product has no test images yet. Add some under Images, or use recorded images.',
    setSize: (defective: number, good: number) => `${defective} defective, ${good} good`,
    onSet: (name: string) => `Images “${name}”`,
    share: 'Share of the parts, %',
    hours: 'Duration, h',
    states: { running: 'Running', done: 'Done', failed: 'Failed', cancelled: 'Cancelled' },
    progress: (done: number, total: number) => `${done} of ${total} images`,
    listing: (n: number) => `Collecting the images: ${n} so far`,
    liveProgress: (n: number) => `Images seen so far: ${n}`,
    stop: 'Stop',
    cancel: 'Cancel replay',
  },
  report: {
    judged: 'Images judged',
    changed: 'Changed verdicts',
    lost: 'Newly missed',
    skipped: 'Skipped under load',
    gaps: (missing: number, unjudged: number) =>
      `The rates leave out images that are not kept (${missing}) or could not be judged (${unjudged}).`,
    emptySet: 'There is no image to replay.',
    noFrames: 'There is no matching image of this product.',
    images: 'Images',
    unseen: 'Images that are new to the model',
    learned: 'Images that the model was taught from',
    truths: (defective: number, good: number, unknown: number) =>
      `${defective} defective, ${good} good, ${unknown} undecided`,
    draft: 'Draft',
    baseline: 'Released version',
    again: 'This test',
    details: 'Confidence and times',
    escapes: 'Missed, of bad parts that a person chose',
    noIndependent:
      'A rate of misses needs defects that no model has selected or learned. Add bad parts of your own under Images.',
    falseCalls: 'False calls',
    refused: 'Defective, not judged',
    passed: 'Passed',
    time: 'Time: median / p99',
    rate: (n: number, of: number, percent: string) => `${n} of ${of} (${percent} %)`,
    interval: (low: string, high: string) => `95 % interval: ${low} to ${high} %`,
    times: (median: string, p99: string) => `${median} / ${p99} ms`,
    overBudget: (n: number, of: number) => `${n} of ${of} timed images over budget`,
    states: {
      changed: (n: number) => `Changed: ${n}`,
      same: (n: number) => `Unchanged: ${n}`,
      missing: (n: number) => `Not kept: ${n}`,
      unjudged: (n: number) => `Not judged: ${n}`,
    },
    image: 'Image',
    verdict: 'Verdict',
    before: (side: string) => `Before: ${side}`,
    after: (side: string) => `After: ${side}`,
    truth: {
      good: 'Known good',
      defective: 'Known defective',
      other_defect: 'Known defective',
      undecided: 'Undecided',
    },
    newEscape: 'Newly missed',
    wasLearned: 'Taught image',
    wholeImage: 'Whole image',
  },
  models: {
    createProduct: 'Make a product',
    summary: 'Each model has versions. Products use the active one, unless they name another.',
    none: 'This product uses no model.',
    version: 'Version',
    manifest: 'Show the manifest',
    lastChange: 'Last added or activated by',
    classes: (n: number) => count(n, 'class', 'classes'),
    usedBy: (names: string) => `used by ${names}`,
    unused: 'used by no product',
    pinned:
      'The product names a version of this model. To use another, change the model under Checks.',
    failed: 'Cannot load',
    loading: 'Loading',
    runsOn: (devices: string) => `Loaded on ${devices}`,
    test: 'Test as draft',
    testReason: (model: string) => `Test of ${model}`,
    activate: 'Activate',
    rollback: 'Roll back model',
    remove: 'Remove',
    titles: {
      activate: (model: string) => `Activate ${model}`,
      rollback: (model: string) => `Roll back to ${model}`,
      remove: (model: string) => `Remove ${model}`,
    },
    effects: {
      activate:
        'Every product that follows this model switches to this version. ' +
        'A version taught with decisions brings its proposed thresholds. With any other, the product keeps its own. ' +
        'The version is loaded and checked first, which can take minutes. If the gate objects, it is kept as a draft.',
      rollback:
        'Every product that follows this model switches back. ' +
        'Any change that was released together with the present version goes back too.',
      remove: 'Its files are deleted on all nodes. To use it again, you must upload it again.',
    },
  },
  upload: {
    labelsMissing: 'This file does not name its classes. Type their names.',
    title: 'Upload a model',
    intro:
      'Choose an ONNX file, with its .onnx.data or .onnx_data file if it has one. Assay reads it, and proposes a manifest. ' +
      'If you have a model.yaml already, choose the folder that contains both.',
    chooseFiles: 'Choose files',
    chooseFolder: 'Choose a folder',
    drop: 'Or drop files here.',
    noGraph: 'There is no .onnx file among these.',
    several: 'These files are of several models or versions. Choose those of one.',
    name: 'Model name',
    nameHint: 'Use a–z, 0–9, - and _. The name of an existing model gives it a new version.',
    labels: 'Class names',
    labelsHint: 'In the order of the training, separated by commas.',
    read: 'Read the model',
    recognised: (family: string) => `was recognised as: ${family}.`,
    notRecognised: 'was not recognised.',
    checkAssumed:
      'Replace each UNKNOWN, and compare each “assumed” value with your training code. ' +
      'A wrong colour order or scale passes defective parts.',
    missing: (files: string) =>
      `The manifest lists files that you have not chosen: ${files}. Start again, and choose the folder.`,
    complete: 'The manifest is complete.',
    action: 'Upload',
    done: (model: string) => `${model} is uploaded. Test it on known defects before you use it.`,
  },
  containment: {
    summary:
      'Use this when a defect has escaped and you have released a correction. ' +
      'A containment finds the earlier parts with that defect, and holds them.',
    none: 'This product has no containment.',
    name: (id: string) => `Containment ${id}`,
    scope: 'Covers',
    plan: 'Find affected parts',
    planEffect:
      'The active version judges these recorded images again. You get a list, and no part is held yet.',
    needsRange: 'Enter a start time or a lot.',
    search: 'Find',
    states: {
      planning: 'Searching',
      planned: 'Nothing held yet',
      failed: 'Failed',
      applying: 'Holding…',
      applied: 'Parts held',
      undoing: 'Undoing…',
      undone: 'Undone',
    },
    affected: 'Affected parts',
    unjudged: 'Parts not judged again',
    heldImages: 'Images held',
    unjudgedHint:
      'A part is not judged again if its image was not kept. It may have the defect too.',
    anonymous: (n: number) => `Parts without a serial, which you must find by their time: ${n}.`,
    away: (nodes: string) => `These nodes are away, and may have further parts: ${nodes}.`,
    parts: 'Parts',
    noParts: 'No part is affected.',
    serial: 'Serial',
    noSerial: 'No serial',
    finding: 'Finding',
    affectedItem: 'Defect found',
    pending: (n: number) =>
      `Still to be judged: ${count(n, 'part')}. An applied containment refuses them until then.`,
    pendingItem: 'Still to be judged',
    unjudgedItem: 'Not judged again',
    held: 'Held',
    apply: 'Hold the parts',
    applyEffect: (n: number) =>
      `The interlock will refuse ${count(n, 'part')}, and operators get them for review with your reason. ` +
      'Parts that have passed their last interlock are not stopped: find them by the list.',
    alsoUnjudged: (n: number) => `Also hold the parts that were not judged again (${n})`,
    undo: 'Undo the holds',
    undoEffect:
      'The parts get their earlier verdicts again. What operators have decided stays. ' +
      'This containment cannot be applied again.',
  },
}
