// The node's API for teaching a product. Names and meaning: proto/assay/v1/collections.proto.
import { fetchBlob } from '../../api/http.ts'
import { apiURL, call, type Query } from '../../api/routes.ts'
import type { Result, TeachCollectionRequest } from '../../wire.gen.ts'
import { setJob, stationQuery } from '../stations/api.ts'

export interface StationKey {
  line: string
  station: string
}

export interface Camera extends StationKey {
  camera: string
}

/** The part of a request that a form's samples and settings decide, for a product as for a tool. */
export type TeachingParams = Pick<
  TeachCollectionRequest,
  'items' | 'grade' | 'size' | 'ignoreColour' | 'cycleTime' | 'reviewShare' | 'dryRun' | 'job'
>

/**
 * Puts a new product into a station's job order. If that order names another recipe, it stays as it is, because a
 * changeover is up to the MES. The result is then the name of that recipe.
 */
export async function assignStation(station: StationKey, recipe: string, by: string) {
  const { job } = await call('GET /v1/job', { query: stationQuery(station) })
  if (job?.recipe && job.recipe !== recipe) return job.recipe
  const { lot, workOrder, product, expected, expiry, fields } = job ?? {}
  await setJob(station, job, { lot, workOrder, product, expected, expiry, fields, recipe, by })
}

/** Removes the versions that the attempts at a new product have left. The node keeps any version that is in use. */
export async function removeAttempts(name: string, by: string): Promise<void> {
  const { models } = await call('GET /v1/models')
  for (const { ref, active } of models) {
    if (ref?.name !== name || active) continue
    await call('POST /v1/models/{name}/versions/{version}/remove', {
      path: { name, version: ref.version },
      body: { by, reason: 'an attempt that was not released' },
    })
  }
}

/** The reason that the audit log gets for a change of an image that protects no release yet. */
export const beforeRelease = 'corrected before the first release'

/** Lists results, setup frames among them. */
export async function listFrames(filter: Query<'GET /v1/results'>): Promise<Result[]> {
  return (await call('GET /v1/results', { query: { simulated: 'include', ...filter } })).results
}

export async function fetchFile(url: string, name: string): Promise<File> {
  const blob = await fetchBlob(url)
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
