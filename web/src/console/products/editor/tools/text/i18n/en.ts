export const en = {
  checks: {
    print: {
      title: 'Print',
      example: 'A date, a lot or a fixed text',
      where: 'Drag a box closely around one line of print.',
    },
  },
  notVerified:
    'This check does not verify print quality, O against 0, I against 1, or punctuation: 1.5 passes for 15.',
  notVerifiedWithSigns:
    'This check does not verify print quality, O against 0, I against 1, or punctuation outside fixed numbers.',
  search: 'Find and straighten the line',
  searchKeys: {
    search_px: 'Wanders by, ± px',
    search_deg: 'Slants by, ± degrees',
    lines_above: 'Lines above it',
    lines_below: 'Lines below it',
  },
  verifySigns: 'Verify decimal signs, plus and minus',
  signRules: { unset: 'If the expected text has any', always: 'Always', never: 'Never' },
  joinDots: 'Join the dots of the print',
  alike: 'Characters that count as alike',
  alikeHint: 'Write pairs, such as UV B8. They are then not told apart.',
  confused: (a: string, b: string) =>
    `${a} was read as ${b}. If this print is good, first try joining its dots. Characters that count as alike are not told apart.`,
  declare: (a: string, b: string) => `Treat ${a} and ${b} as alike`,
  declared: (pairs: string) => `These characters are not told apart: ${pairs}.`,
  expect: 'Expected line',
  expectHint:
    'On the line, {lot} and {serial} must be the part’s own; a file may have any. Any digits pass for {time} and {digits:3}.',
  dateFormat: 'Date format',
  dateHint: 'A date counts from today, so check the shelf life if the template is older.',
  offsetMonths: 'Months to add',
  offset: 'Days to add',
  dateFrom: 'Date counts from',
  secondFrom: 'Second date counts from',
  origins: { capture: 'Today', job_order: 'The lot’s expiry' },
  orderHint:
    'Set the expiry with the station’s lot, or parts are not inspected. A PLC’s selection of a product states no expiry.',
  roundTo: 'Rounded to',
  roundings: {
    '': 'Not rounded',
    month_start: 'First of the month',
    month_end: 'End of the month',
  },
  monthNames: 'Month names',
  countries: {
    english: 'English',
    canada: 'Canada:',
    germany: 'Germany:',
    france: 'France:',
    spain: 'Spain:',
  },
  secondFormat: 'Second date',
  dayBegins: 'The date changes at',
  dayBeginsHint:
    'With 06:00, the night shift keeps its date. With -02:00, tomorrow’s date is printed from 22:00.',
  midnight: 'Both dates, ± minutes',
  shortMonth: '31 August plus six months is',
  shortMonths: { last_day: '28 February', first_day: '1 March', overflow: '3 March' },
  direction: 'Reads',
  directions: ['To the right', 'Down', 'Upside down', 'Up'],
  passAt: 'Minimum match',
  needsModel: 'Reading print needs the text model, which is not installed yet.',
  modelDir: 'Folder of the text model, on each node',
  limitations: 'Not verified: other punctuation, O against 0, I against 1, and print quality.',
}
