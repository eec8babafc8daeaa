// The node's API for taught products. Names and meaning: proto/assay/v1/products.proto.
import { ask } from '../api/client.ts'
import type {
  Box,
  CreatedProduct,
  LearningReport,
  ListProducts,
  ListResults,
  Result,
} from '../wire.ts'

/** Training has the lowest priority, so it may take long on a busy node. Milliseconds. */
const trainingTimeout = 3600_000

export interface Place {
  line: string
  station: string
}

/** A dropped file, or the result id of a camera's frame. */
export type ImageSource = File | string

export interface Draft {
  name: string
  grade: string
  place?: Place
  images: ImageSource[]
  ignore: Box[]
  acceptHidden: boolean
  by: string
}

const post = <T>(url: string, body: BodyInit) =>
  ask<T>(url, { method: 'POST', body }, trainingTimeout)

export const api = {
  list: () => ask<ListProducts>('/v1/products'),
  learn: async (name: string, by: string) =>
    (await post<{ report: LearningReport }>(`/v1/products/${name}/learn`, JSON.stringify({ by })))
      .report,
  activate: (name: string, version: string, by: string) =>
    post(`/v1/products/${name}/activate`, JSON.stringify({ version, by })),
  /** The response lists files before frames. */
  create(d: Draft, mode: 'dry_run' | 'accept_warnings'): Promise<CreatedProduct> {
    const form = new FormData(),
      grade: Record<string, string> = d.grade === 'fast' ? { size: '256' } : { grade: d.grade }
    for (const [key, value] of Object.entries({
      name: d.name,
      ...grade,
      by: d.by,
      ...d.place,
      [mode]: 'true',
    }))
      form.append(key, value)
    if (d.acceptHidden) form.append('accept_hidden', 'true')
    for (const b of d.ignore) form.append('ignore', [b.x1, b.y1, b.x2, b.y2].join())
    for (const image of d.images) form.append(typeof image === 'string' ? 'result' : 'image', image)
    return post('/v1/products', form)
  },
  results: async (filter: Record<string, string>): Promise<Result[]> =>
    (await ask<ListResults>(`/v1/results?${new URLSearchParams(filter)}`)).results,
}
