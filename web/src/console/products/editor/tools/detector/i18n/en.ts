import { byValue, count } from '../../../../../../i18n/helpers.ts'

export const en = {
  checks: {
    objects: {
      title: 'Several parts in one image',
      example: 'Loose parts on a belt, each checked on its own',
      where: 'Drag a box around the area in which the parts lie.',
    },
    parts: {
      title: 'Count by example',
      example: 'Parts that touch or differ, or a busy background',
      where: 'Drag a box around the area in which the parts lie.',
    },
    defects: {
      title: 'Known defects',
      example: 'Pits or cracks that you can show',
      where: 'Drag a box around the surface. You then mark the defects in a few images.',
    },
  },
  parts: {
    intro: 'Mark every part in two or more images, and Assay learns to find them in all.',
    open: 'Mark the parts',
    title: (check: string) => `Mark the parts for “${check}”`,
    dragFirst: 'Drag a box around one part.',
    clickOthers: 'Click each part without a box, even if the border cuts it. Then confirm.',
    confirm: (n: number) => `Confirm ${count(n, 'part')}`,
    confirmEmpty: 'Confirm that there is no part',
  },
  defects: {
    intro: 'Mark the defects in about ten images, and add some images of good parts.',
    open: 'Mark the defects',
    title: (check: string) => `Mark the defects for “${check}”`,
    dragFirst: 'Drag a box around each defect, or confirm that the part is good.',
    clickOthers: 'Give every defect a box, and confirm the image.',
    confirm: (n: number) => `Confirm ${count(n, 'defect')}`,
    confirmEmpty: 'Confirm that the part is good',
  },
  contrast: 'Find by contrast instead',
  contrastHint:
    'With a backlight, or for long parts that should be turned upright, the contrast to the background works better.',
  limits: byValue({
    finder: 'An object that is not found is not inspected. Try your darkest and your broken parts.',
    count: 'If a doubtful box would change the verdict, a person decides.',
    defects:
      'Only defects like the marked ones are found, so keep a surface check beside this one.',
  }),
  fewest: (name: string) => `Fewest of “${name}”`,
  most: (name: string) => `Most of “${name}”`,
  total: { min: 'Fewest in total', max: 'Most in total' },
  countCut: 'Count them',
  offer: {
    wider: (limits: string[]) =>
      `Your images suggest a wider rule: ${limits.join(', ')}. Until you decide, an image that only this rule admits goes to review.`,
    range: (min: number, max?: number) =>
      max === undefined ? `${min} or more` : `${min} to ${max}`,
    ofClass: (range: string, name: string) => `${range} of “${name}”`,
    total: (range: string) => `${range} in total`,
    accept: 'Accept the wider rule',
    decline: 'Keep the exact count',
  },
  guards: {
    none: 'Foreign objects and broken parts are not noticed. Teach this check again to add that.',
    unchecked: (gaps: string[]) => `Your images allow no check of ${gaps.join('; ')}.`,
    foreign: 'foreign or broken parts, which needs a plain background',
    sizes: (names: string[]) => `the size of “${names.join('”, “')}”`,
    greys: (names: string[]) => `the grey level of “${names.join('”, “')}”`,
    checkForeign: 'Send anything between the parts to review',
    contrast: 'Foreign from contrast',
    dust: 'Largest dust, px²',
    checkRanges: 'Send parts outside their ranges to review',
  },
  doubtfulAt: (name: string) => `“${name}” is doubtful from score`,
  presentAt: (name: string) => `“${name}” counts from score`,
  canvas: (n: number) => `Image to mark, with boxes: ${n}`,
  needsImage: 'Add an image to begin with.',
  proposing: 'Proposing boxes…',
  correct: 'These boxes are proposed. Correct them, and confirm the image.',
  readyToTeach: 'This image is confirmed. Teach now, and further images come with proposed boxes.',
  addMore: 'This image is confirmed. Add further images to improve the result.',
  tooMany: (n: number) => `An image can have at most ${n} boxes.`,
  undo: 'Undo',
  remove: 'Delete the box',
  zoomIn: 'Zoom in',
  zoomOut: 'Zoom out',
  classes: 'Classes',
  className: (n: number) => `Name of class ${n}`,
  useClass: (name: string, key: string) => `Give the class ${name}, key ${key}`,
  addClass: 'Add a class',
  oneSize: 'All boxes have one size, so the size of a part is not checked.',
  images: 'Images',
  position: (n: number, all: number) => `Image ${n} of ${all}`,
  otherSize: (size: string, expected: string) =>
    `This image has ${size} px, but the product expects ${expected} px, so it cannot be marked. Remove it.`,
  overtaken:
    'Somebody else has confirmed other boxes for this image, and these are shown now. Undo brings yours back.',
  imageInput: 'Images to mark',
  boxes: (n: number) => `${n} marked`,
  notConfirmed: 'Not confirmed',
  taughtFrom: (n: number) => `Confirmed images: ${n}. Only these are taught.`,
  unconfirmed: (names: string) => `Your changes to ${names} are not confirmed.`,
  judgedBad: 'This part was judged bad, so its image cannot be confirmed as good.',
  teaching: 'Learning to find the objects',
  mistakesHere: (n: number) => `Missed or given the wrong class in this image, shaded red: ${n}`,
  offers: (n: number) =>
    `The test found ${count(n, 'dashed box', 'dashed boxes')} without a label. Click each one that you had forgotten.`,
  addOffers: 'Add all dashed boxes',
  help: 'Mouse and keys',
  helpLines: [
    'A drag draws a box, and a click adds a box of the same size. To add one within another box, hold Shift.',
    'Click a box to select it. Then drag the box or its corners, press Delete, or press the key of a class.',
    'Without a mouse, Enter adds a box and Space selects the next one. The arrows move it, or resize it with Shift.',
  ],
  result: {
    title: 'Result of teaching',
    untested: 'Nothing is tested yet. Confirm a further image that shows the same classes.',
    found: (found: number, all: number) => `Found ${found} of ${all}.`,
    mistakes: (extra: number, wrong: number) => `Extra boxes: ${extra}. Wrong class: ${wrong}.`,
    heldOut: (n: number) => `This test used ${count(n, 'image')} that it had not learned.`,
    show: 'Show the mistakes',
    dependent: (tool: string) =>
      `The check “${tool}” depends on these boxes, so it was taught again too.`,
    confused: (first: string, second: string) =>
      `“${first}” and “${second}” are often confused. “Several parts in one image” with “Which kind is it?” on each object tells them apart better.`,
    tooSmall: (px: number) =>
      `The objects are too small for the image, only ${px} px after shrinking, so many may be missed. Move the camera closer, or draw a smaller box for this check.`,
    tooSlow: (ms: number) =>
      `An image takes ${ms} ms, which is too slow for the cycle time. Draw a smaller box for this check, or use a GPU.`,
  },
}
