export const en = {
  question: 'What does your plant call this fault?',
  check: 'Call this check',
  close: 'Close this question',
  title: 'Names of the faults',
  faults: { too_low: 'If too low', too_high: 'If too high', not_found: 'If not found' },
  example: 'Such as “No cap”',
  languages: {
    en: (fault: string) => `${fault}, English`,
    zh: (fault: string) => `${fault}, Chinese`,
  },
  code: (fault: string) => `${fault}, code`,
}
