import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { moveThreshold, simulate } from '../src/console/thresholds/outcome.ts'
import type { ScoredPart, Thresholds } from '../src/wire.gen.ts'

const { parts: domainParts, outcomes } = JSON.parse(
  readFileSync('../internal/teach/thresholds/testdata/outcomes.json', 'utf8'),
) as { parts: ScoredPart[]; outcomes: Thresholds[] }

// The file has the names that Go uses. The node sends these.
const parts = domainParts.map((part) => ({
  ...part,
  truth: `TRUTH_${part.truth.toUpperCase()}` as ScoredPart['truth'],
  others: `VERDICT_${part.others}` as ScoredPart['others'],
}))

test.each(outcomes)(
  'the page counts as the node does at $reviewAt and $rejectAt',
  ({ reviewAt, rejectAt, ...want }) => {
    const got = Object.entries(simulate(parts, outcomes[0], { reviewAt, rejectAt }))
    expect(Object.fromEntries(got.map(([name, behind]) => [name, behind.length]))).toMatchObject(
      want,
    )
  },
)

test('a threshold stops at report_at, at the other one, and at 1', () => {
  const t = { reviewAt: 0.3, rejectAt: 0.6 }
  expect([-1, 0.1 + 0.2, 0.9].map((to) => moveThreshold('reviewAt', t, 0.1, to).reviewAt)).toEqual([
    0.1, 0.3, 0.6,
  ])
  expect([0, 2].map((to) => moveThreshold('rejectAt', t, 0.1, to).rejectAt)).toEqual([0.3, 1])
})
