import { afterEach, expect, test, vi } from 'vitest'
import { releaseWith, saveThresholds, type Consent } from '../src/console/thresholds/api.ts'
import type { GetScoresResponse } from '../src/wire.gen.ts'

afterEach(() => vi.unstubAllGlobals())

const report = {
  recipe: { name: 'r', digest: 'd' },
  model: { digest: 'm' },
} as GetScoresResponse

// An admin who accepts a missed defect must not override a release rule without knowing.
test.each([
  { byRule: false, accepted: 'any', waivers: [{}, { override: true }] },
  { byRule: true, accepted: 'any', waivers: [{}] },
  { byRule: false, accepted: [], waivers: [{ accept: [] }] },
  { byRule: false, accepted: ['a'], waivers: [{ accept: ['a'] }] },
  { byRule: true, accepted: ['a'], waivers: [{ accept: ['a'] }] },
])('a refused save is overridden only as accepted: %j', async ({ byRule, accepted, waivers }) => {
  const held = { draft: '0123456789ab', byRule, lost: 1 }
  const sent: object[] = []
  vi.stubGlobal('fetch', async (_: string, init: { body: string }) => {
    const { override, accept } = JSON.parse(init.body) as { override?: boolean; accept?: string[] }
    sent.push({ override, accept })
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
  const outcome = await releaseWith(accepted as Consent, (waiver) =>
    saveThresholds(report, { ...change, ...waiver }),
  ).catch((error: unknown) => error)
  expect(sent).toEqual(waivers)
  expect(outcome).toMatchObject(waivers.length > 1 ? { revision: 2 } : { gateError: held })
})
