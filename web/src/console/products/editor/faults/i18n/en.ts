export const en = {
  question: 'What does your plant call this fault?',
  faults: {
    too_low: 'Name if too low',
    too_high: 'Name if too high',
    full: 'Name if the box is full',
    empty: 'Name if the box is empty',
    not_found: 'Name if not found',
  },
  translation: 'Chinese name',
  code: 'Defect code',
}
