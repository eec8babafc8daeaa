// The node's API for taught products. Names and meaning: proto/assay/v1/products.proto.
import { fetchJSON } from '../../../api/http.ts'
import type {
  ActivateProposalRequest,
  ActivateProposalResponse,
  LearnRequest,
  LearnResponse,
  ListProductsResponse,
  ListResultsResponse,
  Result,
} from '../../../wire.gen.ts'

/** Training has the lowest priority, so it may take long on a busy node. Milliseconds. */
const trainingTimeout = 3600_000

const post = <T>(url: string, body: BodyInit) =>
  fetchJSON<T>(url, { method: 'POST', body }, trainingTimeout)

export const api = {
  lineRates: async (name: string) => {
    const { products } = await fetchJSON<ListProductsResponse>(`/v1/products?rates_of=${name}`)
    return products.flatMap((product) => product.lineRates)
  },
  learn: async (name: string, by: string) =>
    (
      await post<LearnResponse>(
        `/v1/products/${name}/learn`,
        JSON.stringify({ by } satisfies LearnRequest),
      )
    ).report,
  /** A reason overrides the gate's objection that confirmed defects would pass. */
  activate: (name: string, version: string, by: string, reason = '') =>
    post<ActivateProposalResponse>(
      `/v1/products/${name}/activate`,
      JSON.stringify({
        version,
        by,
        reason,
        override: reason !== '',
      } satisfies ActivateProposalRequest),
    ),
  results: async (filter: Record<string, string>): Promise<Result[]> =>
    (await fetchJSON<ListResultsResponse>(`/v1/results?${new URLSearchParams(filter)}`)).results,
}
