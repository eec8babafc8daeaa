// The node's API for teaching a product. Names and meaning: proto/assay/v1/products.proto.
import { apiURL, call, longCall, type Query } from '../../api/routes.ts'
import type { Work } from '../../ui/hooks.ts'
import type { Box, Point, Result, SampleLabel } from '../../wire.gen.ts'

export interface StationKey {
  line: string
  station: string
}

export interface Camera extends StationKey {
  camera: string
}

/** A file, or the result id of a camera's frame. */
export type ImageSource = File | string

/** What a product or a tool is taught from. */
export interface Lesson {
  /** Files before frames. */
  images: ImageSource[]
  labels: SampleLabel[]
  grade?: string
  size?: number
  ignoreColour?: boolean
  cycleTime?: string
  /** 0: not stated. */
  reviewPercent: number
  /** With this key the node goes on without the page, and repeats its answer. */
  job: string
}

export interface Draft extends Lesson {
  name: string
  place?: StationKey
  ignore: Box[]
  outline: Point[]
  align?: string
  wholeCrop?: boolean
  anyAngle?: boolean
  box?: Box
  acceptHidden: boolean
  by: string
}

const sidesOf = ({ x1, y1, x2, y2 }: Box) => [x1, y1, x2, y2].join()

/** The response lists files before frames. */
export function createProduct(
  draft: Draft,
  mode: 'dry_run' | 'evaluate' | 'accept_warnings',
  work?: Partial<Work>,
) {
  const form = new FormData()
  const { name, grade, size, by, job } = draft
  const fields = {
    name,
    grade,
    size,
    by,
    job,
    ...draft.place,
    align: draft.align,
    whole_crop: draft.wholeCrop,
    any_angle: draft.anyAngle,
    box: draft.box && sidesOf(draft.box),
    cycle_time: draft.cycleTime,
    review_share: draft.reviewPercent / 100,
    ignore_colour: draft.ignoreColour,
    accept_hidden: draft.acceptHidden,
    [mode]: true,
  }
  for (const [key, value] of Object.entries(fields)) if (value) form.append(key, `${value}`)
  for (const label of draft.labels) form.append('label', JSON.stringify(label))
  for (const box of draft.ignore) form.append('ignore', sidesOf(box))
  for (const { x, y } of draft.outline) form.append('outline', `${x},${y}`)
  for (const image of draft.images) {
    form.append(typeof image === 'string' ? 'result' : 'image', image)
  }
  return longCall('POST /v1/products', { body: form, ...work })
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
