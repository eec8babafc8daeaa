import { useEffect, useState } from 'react'
import { messageOf } from '../../api/errors.ts'
import { hasFullImage } from '../../api/images.ts'
import { inPageWords } from '../../problems/pageWords.ts'
import { useLatest } from '../../ui/hooks.ts'
import type { TestImage } from '../products/try/api.ts'
import { useTexts } from '../ui/useTexts.ts'
import { listFrames, type Camera } from './api.ts'
import { texts } from './i18n/index.ts'
import { imageOfFrame } from './samples.ts'

const series = 20
/** Milliseconds. */
const pollInterval = 300

interface Props {
  camera: Camera
  /** Bad parts are placed by hand, so there is no series of them. */
  bad?: boolean
  onImage(image: TestImage): void
  onProblem(text: string): void
  /** See useTeaching. */
  expectImages(): () => void
}

/** Collects the frames that a camera sends from now on: a series from a running belt, or one for each part. */
export function Capture({ camera, bad, onImage, onProblem, expectImages }: Props) {
  const text = useTexts(texts)
  const [missing, setMissing] = useState(0)
  const [wanted, setWanted] = useState(0)
  const [waiting, setWaiting] = useState(false)
  const stillMissing = useLatest(missing) // the effect runs again when a hidden page is shown

  useEffect(() => {
    if (!wanted) return
    let cancelled = false
    const arrived = expectImages()
    const collect = async () => {
      // "Now" is the camera's latest frame: the browser's clock may differ from the node's.
      const [last] = await listFrames({ ...camera, page_size: 1 })
      const seen = new Set([last?.id])
      let from = last?.received
      let left = stillMissing.current
      let notKept = 0
      setWaiting(true)
      while (!cancelled && left > 0) {
        await new Promise((done) => setTimeout(done, pollInterval))
        const filter = { ...camera, ascending: true, page_size: 50, ...(from && { from }) }
        for (const result of await listFrames(filter)) {
          if (seen.has(result.id)) continue
          if (left === 0 || result.image?.state === 'IMAGE_STATE_PENDING') break
          const isKept = hasFullImage(result)
          const image = isKept && (await imageOfFrame(result).catch(() => undefined))
          if (cancelled) return
          seen.add(result.id)
          if (image) {
            onImage(image)
            setMissing(--left)
          } else {
            // Frames are recorded in any order, so the list starts early. Only such frames could fill it.
            from = result.received
            const [first] = result.judgements
            if (first?.reason === 'SOURCE_GAP') onProblem(text.lost(inPageWords(first.detail)))
            // Of a fast camera in setup mode, the node keeps only some images on purpose.
            else if (!result.simulated) onProblem(text.notKept(++notKept))
          }
        }
      }
    }
    void collect()
      .catch((error: Error) => onProblem(messageOf(error)))
      .finally(() => {
        if (!cancelled) setWanted(0)
      })
    return () => {
      cancelled = true
      arrived()
      setWaiting(false)
    }
  }, [wanted])

  if (wanted) {
    return (
      <button className="button-secondary" disabled={!waiting} onClick={() => setWanted(0)}>
        {text.stop(wanted - missing, wanted)}
      </button>
    )
  }
  const take = (count: number) => () => {
    setMissing(count)
    setWanted(count)
  }
  return (
    <>
      {!bad && (
        <button className="button-secondary" onClick={take(series)}>
          {text.takeSeries(series)}
        </button>
      )}
      <button className="button-secondary" onClick={take(1)}>
        {bad ? text.takeBad : text.takeOne}
      </button>
    </>
  )
}
