export const en = {
  question: 'What does your plant call this fault?',
  faults: {
    too_low: 'Name if too low',
    too_high: 'Name if too high',
    not_found: 'Name if not found',
  },
  translation: 'Chinese name',
  code: 'Defect code',
}
