import { byValue } from '../../../../../../i18n/helpers.ts'

export const en = {
  cards: {
    surface: {
      title: 'Surface defects',
      example: 'Scratches, dents and stains',
      where: 'Drag a box around the surface. You then teach it from about 20 good parts.',
    },
    model: {
      title: 'Your own model',
      example: 'One that you have trained elsewhere',
      where: 'Drag a box around what the model should see.',
    },
  },
  model: 'Model',
  upload: 'Upload an ONNX model',
  activeVersion: (v: string) => `Version ${v} is active.`,
  newVersion: (v: string) => `Version ${v} is released with the draft.`,
  useVersion: (v: string) => `Use version ${v}`,
  needsTeaching: 'Draw all boxes of this check. Then teach it from good parts.',
  ruleFor: (label: string) => `Rule for ${label}`,
  allClasses: 'Every defect',
  otherClasses: 'Every other class',
  className: 'Class',
  rule: 'Rule',
  ruleKinds: byValue({ call: 'Is a defect', count: 'Must be there', ignore: 'Ignore' }),
  addClass: 'Add a rule for one class',
  removeRule: 'Delete the rule',
  reviewAt: 'Review at',
  rejectAt: 'Fail at',
  never: 'never',
  minSize: 'Smallest size, px',
  maxCount: 'Fail if more than',
  expect: 'How many',
  atLeast: 'At least',
  atMost: 'At most',
  presentAt: 'Counts from score',
}
