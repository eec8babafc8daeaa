export const en = {
  checks: {
    kind: {
      title: 'Which kind is it?',
      example: 'A variant, a direction or a known fault',
      where:
        'Drag a box around what differs. You then teach it from about ten images of each kind.',
    },
  },
  open: 'Classes and examples',
  demand: 'Must be here',
  anyPassing: 'Any passing class',
  ifUnsure: 'If unsure',
  unsureVerdicts: { REVIEW: 'Ask a person', FAIL: 'Fail the part' },
  untaught: 'A kind or a fault that was never taught can be taken for a taught one, and pass.',
  addSurface: 'Add a surface check',
  numbers: 'Class numbers for the PLC',
  title: (check: string) => `Classes of “${check}”`,
  images: 'Images of the classes',
  drop: 'Drop one folder for each class, or drop images and label them below.',
  dropObjects: 'Drop images here. Each object that is found becomes one example below.',
  atBorder: (n: number) => `Objects that are left out, because they reach the border: ${n}.`,
  noObjects: (images: string) => `No whole object was found in these images: ${images}`,
  tooMany: (max: number) =>
    `The folders gave no classes, because a check has at most ${max}. Add fewer folders.`,
  contradicted: (files: string) =>
    `These images are also in the folder of another class, so check their labels: ${files}`,
  className: 'Name of the class',
  newClass: 'New class',
  addClass: 'Add the class',
  removeClass: 'Remove the class',
  isDemanded: 'A check demands this class',
  passes: 'Passes',
  give: (name: string) => `Give the selected example the class ${name}`,
  examples: 'Examples',
  show: 'Examples to show',
  all: 'All',
  noClass: 'No class',
  keys: 'Click an example, and press the key of its class. Press 0 for no class.',
  overtaken: (names: string) =>
    `Somebody else has given classes to these images, and those are shown instead of yours: ${names}`,
  showMore: (n: number) => `Show more (${n})`,
  noCrop: 'No part found, or the image is unreadable',
  proposed: (name: string) => `Operator: ${name}`,
  fromOperators: 'From operators',
  toConfirm: (count: number) =>
    `Classes from operators that wait for you: ${count}. Press Enter to confirm one for teaching, or a digit to correct it.`,
  showProposals: 'Go through them',
  wasUnsure: 'Was unsure',
  notTaught: 'Not taught',
  notTaughtWhy: 'The image is only for testing, or the part is bad although its classes pass.',
  addRecorded: 'Add recorded parts',
  noRecorded: 'No recorded part has a whole image. Collect the next parts on the tab Images.',
  judgedBad: (parts: string) =>
    `These parts did not get their passing class, because an operator has judged them bad: ${parts}`,
  reason: {
    title: 'Change labelled images',
    submit: 'Change them',
    why: 'Each release is checked on these images, so changing their classes or teaching them needs a reason.',
  },
  needsClasses: 'Add at least two classes.',
  nonePasses: 'Tick each class that passes.',
  tooFew: (n: number, names: string) => `A class needs ${n} examples. These have fewer: ${names}`,
  few: (n: number, names: string) =>
    `With ${n} examples of each class, fewer parts are unsure. These have fewer: ${names}`,
  discard: 'Discard the new labels',
  teaching: 'Teaching the classes',
  result: 'Result of teaching',
  counts: (right: number, unsure: number, wrong: number) =>
    `${right} right, ${unsure} unsure, ${wrong} wrong.`,
  heldOut:
    'Each example was sorted as if its part had not been taught. Click a number to see its images.',
  matrix: 'Confusion matrix',
  axes: 'Label ↓ · answer →',
  unsure: 'Unsure',
  confused: (first: string, second: string) =>
    `“${first}” and “${second}” cannot be told apart. Check their labels, draw the box closer around what differs, or make them one class.`,
  backgroundDiffers: (pairs: { first: string; second: string }[]) =>
    `The background alone tells ${pairs.map((it) => `“${it.first}” from “${it.second}”`).join(', ')}, so the check may judge the background instead of the part. Photograph the classes in turn, in the same place and light, or draw the box closer around the part.`,
  unseen: (name: string, regions: string[], more: number) =>
    `“${name}” must fail in ${regions.join(', ')}${more > 0 ? ` and ${more} more` : ''}, but no example shows it there, so it may pass there. Add images that show it in that place.`,
  parts: (counts: [string, number][]) =>
    `Different parts seen: ${counts.map(([name, n]) => `${n} of “${name}”`).join(', ')}.`,
  fewParts: (n: number) =>
    `Images that look the same count as one part. With ${n} parts of each class, fewer new parts are unsure.`,
  addEmpty: 'If the part can be missing, add images without it, as a class that fails.',
  lessAccurate:
    'This was taught without the larger model, so it may be less accurate. Install that model, and teach again.',
}
