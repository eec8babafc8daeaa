// An in-memory node and browser storage, and helpers that drive a store in virtual time.
import { vi } from 'vitest'
import type { ApiClient } from '../src/api/client.ts'
import { RefusedError, staleStatus } from '../src/api/http.ts'
import type { StreamListener } from '../src/api/stream.ts'
import { minViewingTime, type ImageStatus } from '../src/state/display.ts'
import type { NamedDefect } from '../src/state/events.ts'
import {
  summarizeDecisions,
  toReviewItem,
  type Disposition,
  type DispositionKind,
} from '../src/state/item.ts'
import type { Scope } from '../src/state/lists.ts'
import type { ReviewStore } from '../src/state/store.ts'
import type { Claim, Result } from '../src/wire.gen.ts'
import { recorded } from './fixtures.ts'

export function memoryStorage(): Storage {
  const entries = new Map<string, string>()
  return {
    get length() {
      return entries.size
    },
    key: (index) => [...entries.keys()][index] ?? null,
    getItem: (key) => entries.get(key) ?? null,
    setItem: (key, value) => void entries.set(key, value),
    removeItem: (key) => void entries.delete(key),
    clear: () => entries.clear(),
  }
}

/** A node that holds the given results. It lists those that await review. */
export function createFakeNode(results: Result[]) {
  const claims = new Map<string, Claim>()
  const find = (id: string) => results.find((result) => result.id === id)!
  const node = {
    /** While it is set, addDispositions throws it. */
    fault: undefined as Error | undefined,
    dispositionRequests: 0,
    claims,
    streams: [] as StreamListener[],
    kindsOn: (id: string) =>
      toReviewItem(find(id)).dispositions.map((disposition) => disposition.kind),

    watchResults: (_: URLSearchParams, listener: StreamListener) => {
      node.streams.push(listener)
      return () => {}
    },
    claim: vi.fn<ApiClient['claim']>(async (resultId, operator, client) => {
      const claim = claims.get(resultId) ?? { resultId, operator, client, expiresIn: '60s' }
      claims.set(resultId, claim)
      return { granted: claim.client === client, claim, result: find(resultId) }
    }),
    removeClaim: async (id: string, _: string, client: string) => {
      if (claims.get(id)?.client === client) claims.delete(id)
    },
    decideBulk: vi.fn<ApiClient['decideBulk']>(async (_, decision) => ({
      recorded: decision.results.length,
      skipped: [],
    })),
    withdrawBulk: vi.fn<ApiClient['withdrawBulk']>(),
    listResults: async () => {
      const open = results.filter((result) => summarizeDecisions(toReviewItem(result), []).open)
      return { results: open, nextPageToken: '', totalSize: open.length }
    },
    getResult: async (id: string) => find(id),
    findBySerial: async (serial: string) =>
      results.filter((result) => result.frame?.serial === serial),
    getReadiness: async () => ({ ready: true, reasons: [], warnings: [] }),
    getRecipe: async () => ({
      references: [],
      classes: {},
      sort: [],
      pxPerMm: {},
      noun: {},
      tools: {},
      regions: [],
    }),
    addDispositions: async (
      id: string,
      operator: string,
      dispositions: Disposition[],
      revision?: string,
    ) => {
      node.dispositionRequests++
      if (node.fault) throw node.fault

      const before = find(id)
      const added = dispositions.filter(
        (d) => !before.dispositions.some((known) => known.id === d.id),
      )
      if (added.length === 0) return before
      const isStale = revision && revision !== before.revision
      const stops = added.every(({ kind }) => kind === 'real' || kind === 'judged_bad')
      if (isStale && !stops) throw new RefusedError('stale', staleStatus)

      const after: Result = {
        ...before,
        revision: `${Number(before.revision) + 1}`,
        dispositions: [...before.dispositions, ...added.map((d) => recorded(d, operator))],
        effective: { verdict: 'VERDICT_PASS', source: 'SOURCE_OPERATOR', reason: '' },
      }
      results[results.indexOf(before)] = after
      return after
    },
  }
  return node satisfies ApiClient
}

export const queueScope: Scope = { list: 'queue', filter: {} }

/** Lets responses arrive and the list redraw. It is shorter than the outbox's first retry. */
export const settle = () => vi.advanceTimersByTimeAsync(100)

let keyTime = 0

/** The time of a key press that comes late enough after the previous one. */
export const nextKeyTime = () => (keyTime += minViewingTime)

export function display(
  store: ReviewStore,
  sceneID: number,
  status: ImageStatus,
  since: number,
): void {
  store.dispatch({ type: 'imageDisplayed', sceneID, display: { status, since } })
}

/** Looks at the image for long enough, then decides. */
export function decide(store: ReviewStore, kind: DispositionKind, missed?: NamedDefect): void {
  display(store, store.getSnapshot().sceneID, 'drawn', keyTime)
  store.decide(kind, nextKeyTime(), missed)
}
