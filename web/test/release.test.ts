import { afterEach, expect, test, vi } from 'vitest'
import { releaseThresholds } from '../src/console/thresholds/api.ts'
import type { GetScoresResponse } from '../src/wire.gen.ts'

afterEach(() => vi.unstubAllGlobals())

const report = {
  recipe: { name: 'r', digest: 'd' },
  model: { digest: 'm' },
} as GetScoresResponse

// An admin who accepts a missed defect must not override a release rule without knowing.
test.each([
  { byRule: false, accepted: true, overrides: [false, true] },
  { byRule: false, accepted: false, overrides: [false] },
  { byRule: true, accepted: true, overrides: [false] },
])('a refused save is overridden only as accepted: %j', async ({ byRule, accepted, overrides }) => {
  const held = { draft: '0123456789ab', byRule, lost: 1 }
  const sent: boolean[] = []
  vi.stubGlobal('fetch', async (_: string, init: { body: string }) => {
    const { override } = JSON.parse(init.body) as { override: boolean }
    sent.push(override)
    return override
      ? Response.json({ revision: 2 })
      : Response.json({ message: 'refused', held }, { status: 409 })
  })
  const change = {
    class: '*',
    thresholds: { reviewAt: 0.9, rejectAt: 2 },
    by: 'eve',
    reason: 'why',
  }
  const outcome = await releaseThresholds(report, change, accepted).catch((error: unknown) => error)
  expect(sent).toEqual(overrides)
  expect(outcome).toMatchObject(overrides.includes(true) ? { revision: 2 } : { gateError: held })
})
