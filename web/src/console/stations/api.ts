// The node's API for stations. Names and meaning: proto/assay/v1/station_modes.proto.
import { call, nonEmpty } from '../../api/routes.ts'
import { path } from '../../app/route.ts'
import type { JobOrder, SetJobRequest, Station } from '../../wire.gen.ts'

export type StationName = Pick<Station, 'line' | 'station'>

export const nameOf = ({ line, station }: StationName): StationName => ({ line, station })

export const titleOf = ({ line, station }: StationName) => `${line} / ${station}`

export const linkTo = ({ line, station }: StationName) => path`#stations/${line}/${station}`

export const stationQuery = (name: StationName) => nonEmpty(nameOf(name))

/** Replaces the job order `seen`. The node refuses that if somebody else, such as the MES, has replaced it first. */
export const setJob = (
  station: StationName,
  seen: JobOrder | null | undefined,
  order: SetJobRequest,
) =>
  call('PUT /v1/job', { query: stationQuery(station), body: { ...order, base: seen?.count ?? 0 } })

export const inSetup = (station: Station) => station.mode === 'STATION_MODE_SETUP'

/** The recipes that judge a station's frames: the job order's, or else those that its cameras name. */
export const recipeOf = (station: Station) => recipesOf(station).join(', ')

export function recipesOf({ job, cameras }: Station): string[] {
  const named = cameras.map((camera) => camera.recipe).filter(Boolean)
  return job?.recipe ? [job.recipe] : [...new Set(named)]
}
