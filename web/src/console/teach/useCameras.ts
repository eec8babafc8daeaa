import { useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import { usePolled } from '../../ui/hooks.ts'
import { useResource } from '../ui/useResource.ts'
import { listFrames, type Camera, type StationKey } from './api.ts'

/** The cameras whose frames were seen while the form is open, by label. With a station, only its own. */
export function useCameras(only?: StationKey): Map<string, Camera> {
  const [known] = useState(() => new Map<string, Camera>())
  const place = { ...only, page_size: 30 }
  const poll = async () => {
    // Unjudged frames are asked for apart, or a running line would crowd a new camera out of the list.
    const filters = [place, { ...place, verdict: ['UNDETERMINED' as const] }]
    for (const frame of (await Promise.all(filters.map(listFrames))).flat()) {
      const { line, station, camera } = frame.key
      known.set(`${line} / ${station} / ${camera}`, { line, station, camera })
    }
  }
  usePolled(poll, 2000, JSON.stringify(only))
  const isOwn = ({ line, station }: Camera) => line === only?.line && station === only.station
  return new Map([...known].filter(([, camera]) => !only || isOwn(camera)))
}

/** The px/mm of a camera's default calibration, if that calibration holds for images of this size. */
export function useScale(camera?: Camera, size?: { width: number; height: number }) {
  const query = camera && { line: camera.line, station: camera.station }
  const list = useResource(query && apiURL('/v1/calibrations', { query }), 15_000).value
  const latest = list?.calibrations.find(
    (it) => it.camera === camera?.camera && it.name === 'default',
  )
  return latest?.width === size?.width && latest?.height === size?.height
    ? latest?.pxPerMm
    : undefined
}
