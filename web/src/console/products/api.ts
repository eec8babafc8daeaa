// The node's API for taught products. Names and meaning: proto/assay/v1/products.proto.
import { fetchJSON } from '../../api/http.ts'
import type {
  ActivateProposalRequest,
  Box,
  CreateProductResponse,
  LearnRequest,
  LearnResponse,
  ListProductsResponse,
  ListResultsResponse,
  Result,
} from '../../wire.gen.ts'

/** Training has the lowest priority, so it may take long on a busy node. Milliseconds. */
const trainingTimeout = 3600_000

export interface StationKey {
  line: string
  station: string
}

/** A dropped file, or the result id of a camera's frame. */
export type ImageSource = File | string

export interface Draft {
  name: string
  grade: string
  place?: StationKey
  images: ImageSource[]
  ignore: Box[]
  acceptHidden: boolean
  by: string
}

const post = <T>(url: string, body: BodyInit) =>
  fetchJSON<T>(url, { method: 'POST', body }, trainingTimeout)

export const api = {
  list: () => fetchJSON<ListProductsResponse>('/v1/products'),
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
    post(
      `/v1/products/${name}/activate`,
      JSON.stringify({
        version,
        by,
        reason,
        override: reason !== '',
      } satisfies ActivateProposalRequest),
    ),
  /** The response lists files before frames. */
  create(draft: Draft, mode: 'dry_run' | 'accept_warnings'): Promise<CreateProductResponse> {
    const form = new FormData()
    const grade: Record<string, string> =
      draft.grade === 'fast' ? { size: '256' } : { grade: draft.grade }
    for (const [key, value] of Object.entries({
      name: draft.name,
      ...grade,
      by: draft.by,
      ...draft.place,
      [mode]: 'true',
    })) {
      form.append(key, value)
    }
    if (draft.acceptHidden) form.append('accept_hidden', 'true')
    for (const box of draft.ignore) form.append('ignore', [box.x1, box.y1, box.x2, box.y2].join())
    for (const image of draft.images) {
      form.append(typeof image === 'string' ? 'result' : 'image', image)
    }
    return post('/v1/products', form)
  },
  results: async (filter: Record<string, string>): Promise<Result[]> =>
    (await fetchJSON<ListResultsResponse>(`/v1/results?${new URLSearchParams(filter)}`)).results,
}
