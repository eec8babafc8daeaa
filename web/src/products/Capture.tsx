import { useEffect, useState } from 'react'
import { api, type Place } from './api.ts'
import { useText } from '../ui/hooks.ts'
import { fromFrame, type Sample } from './samples.ts'

export interface Camera extends Place {
  camera: string
}

const wanted = 20

/** Collects the frames that a camera sends from now on. */
export function Capture({
  camera,
  onSample,
  onProblem,
}: {
  camera?: Camera
  onSample(s: Sample): void
  onProblem(text: string): void
}) {
  const p = useText()
  const [running, setRunning] = useState(false),
    [taken, setTaken] = useState<number>()
  useEffect(() => {
    if (!running || !camera) return
    let over = false
    const collect = async () => {
      // "Now" is the camera's latest frame: the browser's clock may differ from the node's.
      const [last] = await api.results({ ...camera, page_size: '1' }),
        seen = new Set([last?.id])
      let from = last?.received,
        count = 0,
        missing = 0
      setTaken(0)
      while (!over && count < wanted) {
        await new Promise((done) => setTimeout(done, 500))
        for (const r of await api.results({
          ...camera,
          ascending: 'true',
          page_size: '50',
          ...(from ? { from } : {}),
        })) {
          if (seen.has(r.id)) continue
          if (count === wanted || r.image?.state === 'IMAGE_STATE_PENDING') break
          const sample = await fromFrame(r).catch(() => undefined)
          if (over) return
          seen.add(r.id)
          // Frames are recorded in any order, so the list starts early. Only frames without an image could fill it.
          if (!sample) from = r.received
          if (sample) {
            onSample(sample)
            setTaken(++count)
          } else onProblem(p.notKept(++missing))
        }
      }
    }
    void collect()
      .catch((e: Error) => onProblem(e.message))
      .finally(() => {
        if (!over) setRunning(false)
      })
    return () => {
      over = true
      setTaken(undefined)
    }
  }, [running])
  return (
    <button className="plain" disabled={!camera} onClick={() => setRunning(!running)}>
      {running && taken !== undefined ? p.stop(taken, wanted) : p.capture(wanted)}
    </button>
  )
}
