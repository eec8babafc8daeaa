// The requests of the review view. They use the node's public HTTP API.
import type { Disposition } from '../state/item.ts'
import type {
  BulkOutcome,
  BulkTarget,
  ClaimAnswer,
  ListMembers,
  ListResults,
  Recipe,
  Result,
} from '../wire.ts'
import { defaultTimeout, fetchJSON, recipeRevisionURL, resultURL } from './http.ts'
import { watchResults } from './stream.ts'

export interface WaitingBoard {
  line: string
  station: string
  serial: string
  reason: string
  detail: string
}

export interface StoppedStation {
  line: string
  station: string
  cause: string
  reason: string
}

/** The body of GET /readyz. */
export interface Readiness {
  ready: boolean
  reasons: string[]
  warnings: string[]
  waiting?: WaitingBoard[]
  stoppedStations?: StoppedStation[]
}

export type BulkKind = 'judged_good' | 'judged_bad' | 'inconclusive'

export interface BulkDecision {
  operator: string
  kind: BulkKind
  comment: string
  results: BulkTarget[]
}

/** Short, because no key counts until a claim is answered. Milliseconds. */
const claimTimeout = 10_000
const bulkTimeout = 4 * defaultTimeout

const claimURL = (id: string, operator: string, client: string) =>
  `${resultURL(id)}/claim?${new URLSearchParams({ operator, client })}`

export const apiClient = {
  watchResults,

  listResults(filter: URLSearchParams, pageSize: number, pageToken: string): Promise<ListResults> {
    const query = new URLSearchParams([
      ...filter,
      ['page_size', `${pageSize}`],
      ['cursor', pageToken],
    ])
    return fetchJSON(`/v1/results?${query}`)
  },

  async getResult(id: string): Promise<Result> {
    const { result } = await fetchJSON<{ result: Result }>(resultURL(id))
    return result
  },

  /** Newest first. */
  async findBySerial(serial: string): Promise<Result[]> {
    const { results } = await fetchJSON<ListResults>(
      `/v1/results?serial=${encodeURIComponent(serial)}&page_size=50`,
    )
    return results
  },

  claim(id: string, operator: string, client: string): Promise<ClaimAnswer> {
    return fetchJSON(claimURL(id, operator, client), { method: 'PUT' }, claimTimeout)
  },

  /** The request is sent even if the tab is closing. */
  async release(id: string, operator: string, client: string): Promise<void> {
    await fetchJSON(
      claimURL(id, operator, client),
      { method: 'DELETE', keepalive: true },
      claimTimeout,
    )
  },

  async addDispositions(
    id: string,
    operator: string,
    dispositions: Disposition[],
    revision?: string,
  ): Promise<Result> {
    const { result } = await fetchJSON<{ result: Result }>(`${resultURL(id)}/dispositions`, {
      method: 'POST',
      body: JSON.stringify({ operator, words: dispositions.map((d) => ({ ...d, revision })) }),
      headers: { 'Content-Type': 'application/json' },
    })
    return result
  },

  decideBulk(id: string, decision: BulkDecision): Promise<BulkOutcome> {
    return fetchJSON(
      `/v1/bulk-decisions/${id}`,
      { method: 'POST', body: JSON.stringify(decision) },
      bulkTimeout,
    )
  },

  withdrawBulk(id: string, operator: string): Promise<BulkOutcome> {
    const url = `/v1/bulk-decisions/${id}?operator=${encodeURIComponent(operator)}`
    return fetchJSON(url, { method: 'DELETE' }, bulkTimeout)
  },

  async getRecipe(name: string, revision: number): Promise<Recipe> {
    const { recipe } = await fetchJSON<{ recipe: Recipe }>(recipeRevisionURL(name, revision))
    return recipe
  },

  /** The answering node comes first. */
  listMembers(): Promise<ListMembers> {
    return fetchJSON('/v1/members')
  },

  /** A node that is not ready answers with an error status and the same body. */
  async getReadiness(): Promise<Readiness> {
    const response = await fetch('/readyz', { signal: AbortSignal.timeout(defaultTimeout) })
    return (await response.json()) as Readiness
  },
}

export type ApiClient = typeof apiClient
