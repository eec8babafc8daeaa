import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  countBySource,
  isFairSample,
  moveThreshold,
  simulate,
} from '../src/console/thresholds/outcome.ts'
import { collectionQuality } from '../src/console/products/quality.ts'
import type { ScoredPart, Thresholds } from '../src/wire.gen.ts'

const { parts: domainParts, outcomes } = JSON.parse(
  readFileSync('../internal/teach/thresholds/testdata/outcomes.json', 'utf8'),
) as { parts: ScoredPart[]; outcomes: (Thresholds & { missed: number; falseCalls: number })[] }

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
    const [bySource] = countBySource(parts, { reviewAt, rejectAt })
    expect({ missed: bySource.missed, falseCalls: bySource.flagged }).toEqual({
      missed: want.missed,
      falseCalls: want.falseCalls,
    })
  },
)

test('a threshold stops at report_at, at the other one, and at 1', () => {
  const t = { reviewAt: 0.3, rejectAt: 0.6 }
  expect([-1, 0.1 + 0.2, 0.9].map((to) => moveThreshold('reviewAt', t, 0.1, to).reviewAt)).toEqual([
    0.1, 0.3, 0.6,
  ])
  expect([0, 2].map((to) => moveThreshold('rejectAt', t, 0.1, to).rejectAt)).toEqual([0.3, 1])
})

test('each source has its own counts, and only a fair sample gives a limit or a product’s result', () => {
  const part = (source: string, truth: string, score: number) =>
    ({
      source: `SCORE_SOURCE_${source}`,
      truth: `TRUTH_${truth}`,
      score,
      defectScore: score,
      countScore: -1,
      others: 'VERDICT_PASS',
    }) as ScoredPart
  const counts = countBySource(
    [
      part('LINE', 'DEFECTIVE', 0.9),
      part('LINE', 'UNDECIDED', 0.1),
      part('HELD_OUT', 'GOOD', 0.4),
      part('HELD_OUT', 'DEFECTIVE', 0.4),
      part('CHOSEN', 'GOOD', 0.5),
      part('CHOSEN', 'GOOD', 0.49),
    ],
    { reviewAt: 0.5, rejectAt: 2 },
  )
  expect(counts).toEqual([
    { source: 'SCORE_SOURCE_CHOSEN', good: 2, flagged: 1, bad: 0, missed: 0 },
    { source: 'SCORE_SOURCE_HELD_OUT', good: 1, flagged: 0, bad: 1, missed: 1 },
    { source: 'SCORE_SOURCE_LINE', good: 0, flagged: 0, bad: 1, missed: 0 },
  ])
  expect(counts.map(isFairSample)).toEqual([true, true, false])
  expect(collectionQuality(counts.toReversed())).toEqual({
    badParts: 1,
    found: 0,
    goodParts: 2,
    falseCalls: 1,
  })
})
