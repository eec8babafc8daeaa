import { useEffect, useState } from 'react'
import { useApp } from '../../app/context.ts'
import { api, type StationKey } from '../products/api.ts'
import { sampleFromFrame, type Sample } from './samples.ts'

export interface Camera extends StationKey {
  camera: string
}

const framesToCapture = 20

/** Collects the frames that a camera sends from now on. */
export function Capture({
  camera,
  onSample,
  onProblem,
}: {
  camera?: Camera
  onSample(sample: Sample): void
  onProblem(text: string): void
}) {
  const { t } = useApp()
  const [running, setRunning] = useState(false)
  const [captured, setCaptured] = useState<number>()
  useEffect(() => {
    if (!running || !camera) return
    let cancelled = false
    const collect = async () => {
      // "Now" is the camera's latest frame: the browser's clock may differ from the node's.
      const [last] = await api.results({ ...camera, page_size: '1' })
      const seen = new Set([last?.id])
      let from = last?.received
      let count = 0
      let missing = 0
      setCaptured(0)
      while (!cancelled && count < framesToCapture) {
        await new Promise((done) => setTimeout(done, 500))
        for (const result of await api.results({
          ...camera,
          ascending: 'true',
          page_size: '50',
          ...(from ? { from } : {}),
        })) {
          if (seen.has(result.id)) continue
          if (count === framesToCapture || result.image?.state === 'IMAGE_STATE_PENDING') break
          const sample = await sampleFromFrame(result).catch(() => undefined)
          if (cancelled) return
          seen.add(result.id)
          // Frames are recorded in any order, so the list starts early. Only frames without an image could fill it.
          if (!sample) from = result.received
          if (sample) {
            onSample(sample)
            setCaptured(++count)
          } else onProblem(t.products.notKept(++missing))
        }
      }
    }
    void collect()
      .catch((error: Error) => onProblem(error.message))
      .finally(() => {
        if (!cancelled) setRunning(false)
      })
    return () => {
      cancelled = true
      setCaptured(undefined)
    }
  }, [running])
  return (
    <button className="button-secondary" disabled={!camera} onClick={() => setRunning(!running)}>
      {running && captured !== undefined
        ? t.products.stop(captured, framesToCapture)
        : t.products.capture(framesToCapture)}
    </button>
  )
}
