import { useState } from 'react'
import { usePolled } from '../../ui/hooks.ts'
import { listFrames, type Camera, type StationKey } from './api.ts'

/** The cameras whose frames were seen while the form is open, by label. With a station, only its own. */
export function useCameras(only?: StationKey): Map<string, Camera> {
  const [known] = useState(() => new Map<string, Camera>())
  const place = { ...only, page_size: '30' }
  const poll = async () => {
    // Unjudged frames are asked for apart, or a running line would crowd a new camera out of the list.
    const filters = [place, { ...place, verdict: 'UNDETERMINED' }]
    for (const { key } of (await Promise.all(filters.map(listFrames))).flat()) {
      const { line, station, camera } = key
      known.set(`${line} / ${station} / ${camera}`, { line, station, camera })
    }
  }
  usePolled(poll, 2000, JSON.stringify(only))
  return known
}
