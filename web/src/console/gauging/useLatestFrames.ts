import { apiURL } from '../../api/routes.ts'
import type { Result } from '../../wire.gen.ts'
import { stationQuery, type StationName } from '../stations/api.ts'
import { useResource } from '../ui/useResource.ts'

/** A fast camera must not push a triggered one out of the list at once. */
const limit = 40

export const sourceOf = ({ key, frame }: Result) =>
  [key.camera, frame?.view].filter(Boolean).join(', ')

/** The latest setup frame of each camera and view, sorted by their names. */
export function useLatestFrames(station: StationName) {
  const query = { ...stationQuery(station), limit }
  const { value, error } = useResource(apiURL('/v1/stations/frames', { query }), 700)
  const latest = new Map(value?.frames.toReversed().map((frame) => [sourceOf(frame), frame]))
  return { frames: [...latest.keys()].sort().map((name) => latest.get(name)!), error }
}
