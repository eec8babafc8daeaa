import { expect, test } from 'vitest'
import { withRuleChanges } from '../src/console/products/editor/ruleChanges.ts'

const change = (key: string, rejectAt: number, widen = false) => ({
  recipe: 'lid',
  class: key,
  from: { reviewAt: 0.6, rejectAt: 0.6 },
  to: { reviewAt: 0.5, rejectAt },
  widen,
})

test('a model that is taught again in the editor gets the thresholds of its own scale', () => {
  const classes = 'classes: {anomaly: {review_at: 0.6, reject_at: 0.6}}'
  expect(withRuleChanges(classes, [change('anomaly', 0.5)])).toBe(classes.replaceAll('0.6', '0.5'))
  expect(withRuleChanges(`tools: {top: {${classes}}}`, [change('top/anomaly', 2, true)])).toBe(
    'tools: {top: {classes: {"*": {review_at: 0.5}}}}',
  )
})
