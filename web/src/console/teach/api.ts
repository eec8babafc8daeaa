// The node's API for teaching a product. Names and meaning: proto/assay/v1/products.proto.
import { fetchJSON } from '../../api/http.ts'
import type { Box, CreateProductResponse, ListResultsResponse, Result } from '../../wire.gen.ts'

/** Training has the lowest priority, so it may take long on a busy node. Milliseconds. */
const trainingTimeout = 3600_000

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
  const request = { method: 'POST', body: form }
  return fetchJSON<CreateProductResponse>('/v1/products', request, trainingTimeout)
}

/** Lists results, setup frames among them. */
export async function listFrames(filter: Record<string, string>): Promise<Result[]> {
  const query = new URLSearchParams({ simulated: 'include', ...filter })
  return (await fetchJSON<ListResultsResponse>(`/v1/results?${query}`)).results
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
  fetchFile(`/v1/sample/${kind}/${number}`, `${kind}-${number}.jpg`)
