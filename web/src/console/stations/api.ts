// The node's API for stations. Names and meaning: proto/assay/v1/station_modes.proto.
import { toQuery } from '../../api/http.ts'
import type { Station } from '../../wire.gen.ts'
import { path } from '../ui/http.ts'

export type StationName = Pick<Station, 'line' | 'station'>

export const nameOf = ({ line, station }: StationName): StationName => ({ line, station })

export const titleOf = ({ line, station }: StationName) => `${line} / ${station}`

export const linkTo = ({ line, station }: StationName) => path`#stations/${line}/${station}`

/** The URL of a route that takes a station. */
export const urlOf = (route: string, { line, station }: StationName, limit?: number) =>
  `${route}?${toQuery({ line, station, limit: limit?.toString() })}`

export const inSetup = (station: Station) => station.mode === 'STATION_MODE_SETUP'

/** The recipes that judge a station's frames: the job order's, or else those that its cameras name. */
export function productOf({ job, cameras }: Station): string {
  const named = cameras.map((camera) => camera.recipe).filter(Boolean)
  return job?.recipe || [...new Set(named)].join(', ')
}
