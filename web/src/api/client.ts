// The requests of the review view. They use the node's public HTTP API.
import type { Disposition } from '../state/item.ts'
import type {
  BulkDecisionResponse,
  BulkTarget,
  ClaimResponse,
  ListResultsResponse,
  Readiness,
  Recipe,
  RecordDispositionsRequest,
  Result,
} from '../wire.gen.ts'
import { toWireKind } from './enums.ts'
import { defaultTimeout } from './http.ts'
import { call, rawCall } from './routes.ts'
import { watchResults } from './stream.ts'

/** What the review view reads of a recipe. */
export type ReviewRecipe = Pick<
  Recipe,
  'references' | 'classes' | 'sort' | 'pxPerMm' | 'noun' | 'tools' | 'regions'
> &
  Partial<Pick<Recipe, 'ref' | 'hasDetector'>>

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

export const apiClient = {
  watchResults,

  listResults(
    filter: URLSearchParams,
    pageSize: number,
    pageToken: string,
  ): Promise<ListResultsResponse> {
    return call('GET /v1/results', {
      filter,
      query: { page_size: pageSize, page_token: pageToken },
    })
  },

  async getResult(id: string): Promise<Result> {
    const { result } = await call('GET /v1/results/{id}', { path: { id } })
    return result
  },

  /** Newest first. */
  async findBySerial(serial: string): Promise<Result[]> {
    const { results } = await call('GET /v1/results', { query: { serial, page_size: 50 } })
    return results
  },

  claim(id: string, operator: string, client: string): Promise<ClaimResponse> {
    return call('PUT /v1/results/{id}/claim', {
      path: { id },
      query: { operator, client },
      timeout: claimTimeout,
    })
  },

  /** The request is sent even if the tab is closing. */
  async removeClaim(id: string, operator: string, client: string): Promise<void> {
    await call('POST /v1/results/{id}/claim/remove', {
      path: { id },
      body: { operator, client },
      keepalive: true,
      timeout: claimTimeout,
    })
  },

  async addDispositions(
    id: string,
    operator: string,
    dispositions: Disposition[],
    revision?: string,
  ): Promise<Result> {
    const body: RecordDispositionsRequest = {
      operator,
      dispositions: dispositions.map((d) => ({
        ...d,
        kind: toWireKind(d.kind),
        box: d.box ?? undefined,
        revision,
      })),
    }
    const { result } = await call('POST /v1/results/{id}/dispositions', {
      path: { id },
      body,
      headers: { 'Content-Type': 'application/json' },
    })
    return result
  },

  decideBulk(id: string, decision: BulkDecision): Promise<BulkDecisionResponse> {
    const body = { ...decision, kind: toWireKind(decision.kind) }
    return call('POST /v1/bulk-decisions/{id}', { path: { id }, body, timeout: bulkTimeout })
  },

  withdrawBulk(id: string, operator: string): Promise<BulkDecisionResponse> {
    const body = { operator }
    return call('POST /v1/bulk-decisions/{id}/remove', { path: { id }, body, timeout: bulkTimeout })
  },

  async getRecipe(name: string, revision: number): Promise<ReviewRecipe> {
    const path = { name, revision }
    const { recipe } = await call('GET /v1/recipes/{name}/revisions/{revision}', { path })
    return recipe
  },

  /** A node that is not ready answers with an error status and the same body. */
  async getReadiness(): Promise<Readiness> {
    return (await rawCall('GET /readyz')).json()
  },
}

export type ApiClient = typeof apiClient

/** The newest result of each serial that begins or ends with a text. */
export async function searchSerials(text: string, count: number): Promise<Result[]> {
  const { results } = await call('GET /v1/results', { query: { search: text, page_size: count } })
  return results
}
