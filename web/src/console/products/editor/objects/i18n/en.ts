import { byValue, count } from '../../../../../i18n/helpers.ts'

export const en = {
  finding: 'Finding the objects…',
  found: (n: number) => `The template shows ${count(n, 'whole object')}.`,
  question: 'What do you want to check on each object?',
  offer: 'Add a check of each object',
  toChoose: 'Choose what to check on each object.',
  eachObject: 'each object',
  finds: 'finds the objects',
  objects: 'Objects',
  more: (n: number) => `and ${n} more`,
  teachIntro:
    'Give images that together show 20 or more good objects. Each object that lies free is taught. In a bad image, you then mark the bad objects.',
  leftOut: (n: number) => `Objects that were left out: ${n}`,
  max: 'Most objects',
  min: 'Fewest objects',
  nonePasses: 'An image without objects may pass',
  atBorder: 'Objects at the border',
  borders: byValue({
    none: 'Ask a person',
    sides: 'Ignore left, right',
    ends: 'Ignore top, bottom',
    all: 'Ignore all',
  }),
  otherBorders: 'Ignore some',
  ignoredHint: 'Ignore them only if the next image shows them whole, as on a belt.',
  margin: 'Margin around each, px',
  maxLength: 'Longest good object, px',
  upright: 'Turn long objects upright',
  ranges: 'Size of a good object',
  noRanges: 'Size of a good object: not checked',
  rangesHint:
    'An object outside these ranges goes to review, for example a larger part or two parts that touch. Teaching measures them. For your own model, you can type them.',
  measures: {
    area_px: 'Area, px²',
    length_px: 'Length, px',
    solidity: 'Solidity',
    silhouette_px: 'Silhouette, px²',
    grey: 'Grey level',
  },
  ends: ['From', 'To'],
  anySize: 'any',
}
