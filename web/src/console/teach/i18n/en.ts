// The English texts of teaching a product.
import { byValue } from '../../../i18n/helpers.ts'
import type { Odds } from '../confidence.ts'

export const en = {
  rendered: 'These pump covers are drawn by Assay. Add bad ones to see what the model misses.',
  checkedHint:
    'Bad parts and the least typical images come first. Red shows where an image differs.',
  takeSeries: (n: number) => `Take the next ${n} images`,
  takeOne: 'Take one image',
  lost: (why: string) => `An image was lost: ${why}`,
  created: (name: string) => `“${name}” is created`,
  next: 'Continue',
  otherRecipe: (recipe: string) =>
    `The station was not changed, because its job order names the product “${recipe}”. Change over in the MES, or on the station’s page.`,
  earlierImages: (n: number) =>
    `Images that were added under this name earlier: ${n}. They are not taught now, but the product will be tested and taught again with them.`,
  acceptObjections: 'I accept the objections below, and want to create the product anyway.',
  removeEarlier: 'Remove them',
  intro:
    'Give one image each of 20 or more good parts, taken just as they will be in production. Bad parts show what the model misses.',
  station: 'Take images from',
  noStation: 'Files only',
  grade: 'Model grade',
  grades: byValue({ standard: 'Standard', fine: 'Fine', multiscale: 'Multiscale' }),
  fast: 'Standard at 256 px: faster, less accurate',
  fine: 'Fine: slower, more accurate',
  multiscale: {
    option: 'Multiscale: much slower, finds more small defects',
    suggested: 'Your cycle time allows the grade Multiscale, which finds more small defects.',
    cost: (seconds: number, fineSeconds: number, storage: number) =>
      `It needs about ${seconds} s for a part, and the grade Fine about ${fineSeconds} s. ` +
      `The reduced images of passed parts take about ${storage} times the storage.`,
    chosen: 'The model has the grade Multiscale.',
    tooSlow: (seconds: number) =>
      `This node seems too slow for the model, which should need at most half of the ${seconds} s that a part may take. ` +
      'Let a faster node run it, or teach again with the grade Fine.',
    teach: 'Teach with Multiscale',
  },
  images: 'Images',
  reserved: 'Reserved for testing',
  notTaught: 'Not taught',
  stop: (n: number, total: number) => `Stop (${n} of ${total})`,
  notKept: (n: number) =>
    `Images that were not kept at full size: ${n}. Put the station into setup mode, and take them again.`,
  labels: { good: 'Good', bad: 'Bad' },
  counts: (good: number, bad: number) => `${good} good, ${bad} bad`,
  fewImages: 'With fewer than 20 good images, many good parts may be flagged.',
  hidesMost: 'The ignored areas hide most of the image. Make them smaller, or confirm them.',
  acceptHidden: (percent: number) =>
    `The ignored areas hide ${percent} % of what the images show. I accept that no defect is found there.`,
  regions: 'Areas to ignore',
  regionsHint:
    'Drag over what differs from part to part, such as a date code. No defect is found there.',
  region: (n: number) => `Area ${n}`,
  addRegion: 'Add area',
  remove: 'Remove',
  edge: {
    x1: 'left',
    y1: 'top',
    x2: 'right',
    y2: 'bottom',
  },
  check: 'Check images',
  create: 'Create product',
  createAndTest: 'Create and test',
  incomplete: 'Add at least 3 good images.',
  working: 'Working. This takes longer while parts are being inspected.',
  unsaved: 'The product is not created yet.',
  warned: (n: number) => `Images with warnings: ${n}. The product is not created yet.`,
  automatic: 'Automatic',
  cycleTime: 'Seconds from one part to the next',
  cycleTimeHint: 'The first teaching takes the more accurate model if time allows.',
  ignoreColour: {
    label: 'Ignore colour',
    of: (tool: string) => `Ignore colour in ${tool}`,
    hint: 'Choose this if the light changes its colour, as daylight does.',
    price: 'A part of the wrong colour may pass.',
  },
  reviewShare: 'Good parts to review, %',
  reviewShareHint:
    'Optional. With more, fewer defects are missed. From 150 good parts on, the default is 5.',
  dropInZone:
    'Nothing was added. Drop images on the field for good parts, or on that for bad parts.',
  takeBad: 'Take a bad part',
  renderBad: (n: number) => `Draw ${n} bad covers`,
  teach: 'Teach',
  teachAgain: 'Teach again',
  enlarge: 'Enlarge',
  whereIsIt: 'Where is the defect?',
  guessHint: 'The dashed box is the model’s guess. Accept it, or drag a box around each defect.',
  drawHint: 'Drag a box around each defect.',
  objectHints: {
    guess: 'The dashed box is the model’s guess. Accept it, or click each bad object.',
    draw: 'Click each bad object, or drag a box around its defect. The other objects are not taught.',
  },
  acceptGuess: 'Accept the guess',
  noBox: 'No box',
  box: (n: number) => `Box ${n}`,
  addBox: 'Add box',
  position: (n: number, total: number) => `Image ${n} of ${total}`,
  back: 'Back',
  close: 'Close',
  progress: 'Progress',
  abort: 'Stop',
  result: 'What the model finds',
  stale: 'Changed since: teach again',
  heldOut: 'Each part was judged by a model that had not seen it.',
  noBadParts: 'Add bad parts to find out what it misses.',
  selected: (n: number) =>
    `A model had already flagged ${n} of the bad parts. Those are the easy ones, so it may miss more than this says.`,
  missed: 'Missed',
  falseCall: 'False call',
  showMisses: (n: number) => `Show misses (${n})`,
  showFalseCalls: (n: number) => `Show false calls (${n})`,
  showLeftOut: (n: number) => `Show images not counted (${n})`,
  showUnmarked: (n: number) => `Add missing boxes (${n})`,
  thresholdRise: (regions: number, factor: string) =>
    `Each of a part’s ${regions} areas or views can be wrongly flagged, which pushes the threshold up. ` +
    `A defect must stand out ${factor} times as much as with a single area, so faint defects may pass. ` +
    'Add images of bad parts, review more good parts, or use fewer areas.',
  missesMany: 'It misses more than a fifth. This helps, in this order:',
  gradeAndSize: (grade: string, width: number, height: number) =>
    `The model has the grade ${grade}, and sees images at ${width} × ${height} px.`,
  speed: (n: number) => `The model allows about ${n} parts a second on one core.`,
  boxes: (n: number) => `Boxes: ${n}.`,
  noDefectHead: 'The model does not use them yet. More bad parts may change that.',
  fallback:
    'This is the simpler model, which can miss twice as many defects as the more accurate one.',
  backboneArrived: 'The more accurate model is installed now. Teach again to use it.',
  noBackbone: 'The more accurate model is not installed.',
  fineTooSlow: (seconds: number) =>
    `The more accurate model needs over ${seconds} s from one part to the next.`,
  helps: {
    light: 'Light and optics: the defect must be plain to see in each missed image.',
    boxes: 'Boxes: draw a tight one around every defect.',
    parts: 'More parts: aim at 60 good and 30 bad ones, with every kind of defect.',
  },
  warning: {
    unusable: 'Cannot be used',
    outlier: 'Unlike the others: empty fixture or bad part?',
    would_pass: 'Images like this would pass',
    same_part: 'Same part as another image',
    other_light: 'Unusual brightness or colour',
    another_size: 'Another image size',
  },
  arriving: 'Images are still arriving.',
  settings: 'Settings',
  advanced: 'Advanced settings',
  advancedResult: 'The model and its speed',
  quality: {
    noBadParts: '. Not yet tested with bad parts.',
    missedLimit: ([n, of]: Odds) => `Up to ${n} in ${of} bad parts could be missed.`,
    falseCallLimit: ([n, of]: Odds) =>
      `Up to ${n} in ${of} good parts could be wrongly flagged, which is a false call.`,
    limitHint: '“Up to” is the limit at 95 % confidence, for parts like these.',
  },
  whenTaught: (model: string) => (model ? `When ${model} was taught:` : 'When taught:'),
  tooFewBad: (needed: number) =>
    `These are too few bad parts to tell whether it misses less than a fifth. ${needed} in all would do, if it finds all the new ones.`,
  doubtful: 'Look at this part again',
  showDoubtful: (n: number) => `Look at doubtful parts (${n})`,
  lookAtPart:
    'The model disagrees with your label, and may well be wrong. Change the label only if the part itself shows that you should.',
  asSeen: 'What the model sees',
  length: (px: number, mm: number) => (mm ? `${px} px (${mm} mm)` : `${px} px`),
  pixelSize: (one: string, least: string) =>
    `One of its pixels covers ${one} of your images, so it may not see a defect narrower than ${least}.`,
  smallDefect: 'Defect too small for the model',
  showSmall: (n: number) => `Show small defects (${n})`,
  tooSmall:
    'Some marked defects shrink to less than three of the model’s pixels. ' +
    'Take the images from closer, or check a smaller area or a grid of areas.',
  guessOnBackground:
    'This guess seems to lie on the background. Drag a box around the real defect.',
  defectIsThere: 'The defect is there',
  backgroundVaries: 'The background differs from image to image.',
  tighten: 'If good parts are flagged there, draw the checked area more tightly around the part.',
  outlineHint:
    'The model can ignore what lies outside this outline. No defect is found there, so every part must lie inside. ' +
    'An outline does not always help, so compare the results.',
  foundByEdges: 'Each part is found by its edges, and cut out.',
  foundBySilhouette: 'Each part is found by its silhouette, and cut out.',
  cropHint:
    'A part does not pass if it reaches into the shaded area, or if another part lies beside it.',
  shaded: 'The shaded area is not inspected.',
  useWholeImage: 'Inspect the whole image',
  wholeInspected: 'The whole image is inspected, as you have chosen.',
  useCrop: 'Cut the part out',
  backgroundHidden:
    'The background is hidden, so dirt and small loose fragments beside the part are not inspected.',
  keepWholeCrop: 'Keep the background',
  hideBackground: 'Hide the background',
  allowAnyAngle: 'Allow any angle',
  anyAngleAllowed: 'Parts may lie at any angle, as you have chosen.',
  limitAngle: 'Limit the angle',
  notLocated: 'No part was cut out, so the whole image is inspected.',
  drawBox: 'Draw a box around what matters',
  drawBoxHint:
    'Drag a box that holds the part in every image. Leave out what changes, such as hands.',
  typeBox: 'Type the edges',
  useBox: 'Teach with this box',
  changeBox: 'Change the box',
  removeBox: 'Remove the box',
  boxInspected: 'Only your box is inspected',
  boxIsFixed: 'The box does not follow the part, so each part must lie as in these images.',
  angleLimited: (degrees: number) =>
    `All good parts point the same way, so a part that is turned by more than ${degrees}° does not pass.`,
  useOutline: 'Teach with this outline',
  removeOutline: 'Remove the outline',
  mayClose:
    'You can close this page. Teaching goes on, and this browser shows the result when you come back.',
  unfinished: (name: string) => `You have begun to teach “${name}”.`,
  resume: 'Go on teaching',
  discard: 'Discard',
  teachTitle: (tool: string) => `Teach ${tool}`,
  teachIntro:
    'Give one whole image each of 20 or more good parts. The check is taught from its own areas in them.',
  teachAnew:
    'The new model knows only the images for teaching, and none of the operators’ decisions.',
  unusedImages: (n: number) => `Images that are only tested so far: ${n}.`,
  onlyNew: 'Teach only from the images that I have just added',
  badRegions: 'On a bad part, draw a box in each area that is bad. Its other areas are not taught.',
  budgetRaised: (ms: number) =>
    `The time allowed for an image was too short for this model, and is now ${ms} ms.`,
  taught: (n: number) => `Taught from ${n} examples.`,
  leftOut: 'These were left out:',
  done: 'Done',
  steps: {
    locate: 'Find the part',
    screen: 'Compare the images',
    learn: 'Teach the model',
    finish: 'Finish the model',
    load: 'Load the model',
  },
}
