// The node's API for teaching a product. Names and meaning: proto/assay/v1/products.proto.
import { apiURL, call, longCall, type Query } from '../../api/routes.ts'
import type { Box, Result } from '../../wire.gen.ts'

export interface StationKey {
  line: string
  station: string
}

export interface Camera extends StationKey {
  camera: string
}

/** A file, or the result id of a camera's frame. */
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

/** The response lists files before frames. */
export function createProduct(draft: Draft, mode: 'dry_run' | 'accept_warnings') {
  const form = new FormData()
  const grade: Record<string, string> =
    draft.grade === 'fast' ? { size: '256' } : { grade: draft.grade }
  const fields = { name: draft.name, ...grade, by: draft.by, ...draft.place, [mode]: 'true' }
  for (const [key, value] of Object.entries(fields)) form.append(key, value)
  if (draft.acceptHidden) form.append('accept_hidden', 'true')
  for (const box of draft.ignore) form.append('ignore', [box.x1, box.y1, box.x2, box.y2].join())
  for (const image of draft.images) {
    form.append(typeof image === 'string' ? 'result' : 'image', image)
  }
  return longCall('POST /v1/products', { body: form })
}

/** Lists results, setup frames among them. */
export async function listFrames(filter: Query<'GET /v1/results'>): Promise<Result[]> {
  return (await call('GET /v1/results', { query: { simulated: 'include', ...filter } })).results
}

export async function fetchFile(url: string, name: string): Promise<File> {
  const response = await fetch(url)
  if (!response.ok) throw new Error(`${name}: HTTP ${response.status}`)
  const blob = await response.blob()
  return new File([blob], name, { type: blob.type })
}

/** The product that is taught from the node's rendered parts. */
export const sampleProduct = 'sample-cover'

/** A pump cover that the node draws. */
export const fetchRenderedPart = (kind: 'good' | 'bad', number: number) =>
  fetchFile(
    apiURL('/v1/sample/{kind}/{number}', { path: { kind, number } }),
    `${kind}-${number}.jpg`,
  )
