import { expect, test } from 'vitest'
import { parseRoute } from '../src/app/route.ts'
import { exportQuery, shownRecords } from '../src/export/shown.ts'

test.each([
  ['#held?lot=A', { lot: 'A', held: 'true' }],
  ['#queue?verdict=FAIL', { verdict: 'FAIL', open: 'true', by_results: 'true' }],
  ['#results?interlock=clear', { stopped: 'false', by_results: 'true' }],
  ['#results?class=short&view=top', { defect_class: 'short', view: 'top' }],
  ['#results?challengeParts=none&decision=any', { products: 'true', decided: 'true' }],
  [
    '#results?class=short&decision=escape',
    { decided: 'true', decision: 'escape', defect_kind: 'short' },
  ],
  [
    '#results?class=above_limit rim/diameter',
    { defect_class: 'above_limit', defect_kind: 'above_limit rim/diameter' },
  ],
  ['#products/lid/checks', { recipe: 'lid' }],
  ['#stations/L1/top', { line: 'L1', station: 'top' }],
  ['#system/audit?from=2026-01-01T08:00', {}],
])('an export of %s has the criteria of that view', (link, want) =>
  expect(Object.fromEntries(exportQuery(shownRecords(parseRoute(link))))).toEqual(want),
)
