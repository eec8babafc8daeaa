import { expect, test } from 'vitest'
import { parseRoute } from '../src/app/route.ts'
import { lastMeasured } from '../src/console/products/quality.ts'
import { proposeThreshold } from '../src/console/start/api.ts'
import type { Recipe, Replay } from '../src/wire.gen.ts'

test('the link in the log opens New product', () => {
  expect(parseRoute('#start?token=abc')).toEqual(parseRoute('#products?new&token=abc'))
})

test('the quality of a product is that of a released revision on independent defects', () => {
  const active = { ref: { digest: 'now' } } as Recipe
  const replay = (digest: string, revision: number, bad: number) =>
    ({
      draft: { recipe: { digest, revision } },
      report: {
        unseen: { draft: { escapes: { count: 1, of: bad }, falseCalls: { count: 3, of: 30 } } },
      },
    }) as Replay
  const counts = { badParts: 10, found: 9, goodParts: 30, falseCalls: 3 }
  const proveNothing = [replay('an open draft', 0, 50), replay('now', 2, 0)]
  expect(lastMeasured(proveNothing, active)).toBeUndefined()
  expect(lastMeasured([replay('old', 1, 10)], active)).toEqual({ isCurrent: false, counts })
  expect(lastMeasured([replay('old', 1, 5), replay('now', 0, 10)], active)).toEqual({
    isCurrent: true,
    counts,
  })
})

test('the proposed threshold rejects the bad part, and is never below the review threshold', () => {
  expect([0.5, 0.509, 0.611, 0.9].map((score) => proposeThreshold(0.5, score))).toEqual([
    0.5, 0.5, 0.55, 0.7,
  ])
})
