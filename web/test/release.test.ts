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
  { byRule: false, accepted: 'any', named: [['a']], overrides: [false, true] },
  { byRule: false, accepted: [], named: [['a']], overrides: [false] },
  { byRule: true, accepted: 'any', named: [['a']], overrides: [false] },
  { byRule: true, accepted: ['a'], named: [['a']], overrides: [false] },
  { byRule: false, accepted: ['a', 'b'], named: [['a']], overrides: [false, true] },
  { byRule: false, accepted: ['a'], named: [['b']], overrides: [false] },
  { byRule: false, accepted: ['a'], named: [['a'], []], overrides: [false] },
])(
  'a refused save is overridden only as accepted: %j',
  async ({ byRule, accepted, named, overrides }) => {
    const held = { draft: '0123456789ab', byRule, lost: 1 }
    const sent: boolean[] = []
    vi.stubGlobal('fetch', async (_: string, init: { body: string }) => {
      if (!init.body) {
        return Response.json({ objections: named.map((items) => ({ items })), pendingTestSets: [] })
      }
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
    const outcome = await releaseWith(accepted as Consent, (override) =>
      saveThresholds(report, { ...change, override }),
    ).catch((error: unknown) => error)
    expect(sent).toEqual(overrides)
    expect(outcome).toMatchObject(overrides.includes(true) ? { revision: 2 } : { gateError: held })
  },
)
