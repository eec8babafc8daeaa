// The requests of the review view. They use the node's public HTTP API.
import type { Disposition } from '../state/item.ts'
import type {
  BulkDecisionRequest,
  BulkDecisionResponse,
  BulkTarget,
  ClaimResponse,
  GetRecipeResponse,
  GetResultResponse,
  ListResultsResponse,
  Readiness,
  Recipe,
  RecordDispositionsRequest,
  RecordDispositionsResponse,
  Result,
} from '../wire.gen.ts'
import { toWireKind } from './enums.ts'
import { defaultTimeout, fetchJSON, recipeRevisionURL, resultURL } from './http.ts'
import { watchResults } from './stream.ts'

/** What the review view reads of a recipe. */
export type ReviewRecipe = Pick<
  Recipe,
  'references' | 'classes' | 'pxPerMm' | 'noun' | 'tools' | 'regions'
>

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

  listResults(
    filter: URLSearchParams,
    pageSize: number,
    pageToken: string,
  ): Promise<ListResultsResponse> {
    const query = new URLSearchParams([
      ...filter,
      ['page_size', `${pageSize}`],
      ['page_token', pageToken],
    ])
    return fetchJSON(`/v1/results?${query}`)
  },

  async getResult(id: string): Promise<Result> {
    const { result } = await fetchJSON<GetResultResponse>(resultURL(id))
    return result
  },

  /** Newest first. */
  async findBySerial(serial: string): Promise<Result[]> {
    const { results } = await fetchJSON<ListResultsResponse>(
      `/v1/results?serial=${encodeURIComponent(serial)}&page_size=50`,
    )
    return results
  },

  claim(id: string, operator: string, client: string): Promise<ClaimResponse> {
    return fetchJSON(claimURL(id, operator, client), { method: 'PUT' }, claimTimeout)
  },

  /** The request is sent even if the tab is closing. */
  async release(id: string, operator: string, client: string): Promise<void> {
    await fetchJSON(
      `${resultURL(id)}/claim/remove`,
      { method: 'POST', body: JSON.stringify({ operator, client }), keepalive: true },
      claimTimeout,
    )
  },

  async addDispositions(
    id: string,
    operator: string,
    dispositions: Disposition[],
    revision?: string,
  ): Promise<Result> {
    const request: RecordDispositionsRequest = {
      operator,
      dispositions: dispositions.map((d) => ({
        ...d,
        kind: toWireKind(d.kind),
        box: d.box ?? undefined,
        revision,
      })),
    }
    const { result } = await fetchJSON<RecordDispositionsResponse>(
      `${resultURL(id)}/dispositions`,
      {
        method: 'POST',
        body: JSON.stringify(request),
        headers: { 'Content-Type': 'application/json' },
      },
    )
    return result
  },

  decideBulk(id: string, decision: BulkDecision): Promise<BulkDecisionResponse> {
    const request: BulkDecisionRequest = { ...decision, kind: toWireKind(decision.kind) }
    return fetchJSON(
      `/v1/bulk-decisions/${id}`,
      { method: 'POST', body: JSON.stringify(request) },
      bulkTimeout,
    )
  },

  withdrawBulk(id: string, operator: string): Promise<BulkDecisionResponse> {
    const request = { method: 'POST', body: JSON.stringify({ operator }) }
    return fetchJSON(`/v1/bulk-decisions/${id}/remove`, request, bulkTimeout)
  },

  async getRecipe(name: string, revision: number): Promise<ReviewRecipe> {
    const { recipe } = await fetchJSON<GetRecipeResponse>(recipeRevisionURL(name, revision))
    return recipe
  },

  /** A node that is not ready answers with an error status and the same body. */
  async getReadiness(): Promise<Readiness> {
    const response = await fetch('/readyz', { signal: AbortSignal.timeout(defaultTimeout) })
    return (await response.json()) as Readiness
  },
}

export type ApiClient = typeof apiClient

/** The newest result of each serial that begins or ends with a text. */
export async function searchSerials(text: string, count: number): Promise<Result[]> {
  const query = new URLSearchParams({ search: text, page_size: `${count}` })
  const { results } = await fetchJSON<ListResultsResponse>(`/v1/results?${query}`)
  return results
}
