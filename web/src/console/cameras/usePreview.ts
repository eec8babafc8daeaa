import { useEffect, useRef, useState } from 'react'
import { RefusedError } from '../../api/http.ts'
import { call, nonEmpty } from '../../api/routes.ts'
import { useLatest } from '../../ui/hooks.ts'
import type { CameraPreview, PixelRect } from '../../wire.gen.ts'
import type { Camera } from './api.ts'

/** A preview that holds an image. */
export interface Shown extends CameraPreview {
  shown: PixelRect
  region: PixelRect
  /** When the agent received the image, by performance.now(). */
  takenAt: number
}

/** The pauses between two requests, in milliseconds. */
const pause = 120
const pauseAfterError = 1000
const undecodableStatus = 422

const format = (r?: PixelRect) => r && [r.x, r.y, r.width, r.height].join()

/** Draws a camera's previews on a canvas. It asks for one at a time, and for none while the page is hidden. */
export function usePreview(
  path: Camera['path'],
  request: { session: string; region?: PixelRect; zoom?: PixelRect },
  onPreview: (preview: Shown) => void,
) {
  const canvas = useRef<HTMLCanvasElement>(null)
  const [preview, setPreview] = useState<Shown>()
  const [error, setError] = useState('')
  const notify = useLatest(onPreview)
  const region = format(request.region)
  const zoom = format(request.zoom)

  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    let after = ''
    const fetchNext = async () => {
      const query = nonEmpty({ after, region, zoom })
      const next = await call('GET /v1/agents/{id}/cameras/{name}/preview', { path, query, signal })
      if (!next.id) return
      // The page's policy allows no data: or blob: images.
      const bytes = Uint8Array.from(atob(next.data), (character) => character.charCodeAt(0))
      const image = await createImageBitmap(new Blob([bytes]))
      if (!signal.aborted && canvas.current) {
        canvas.current.width = image.width
        canvas.current.height = image.height
        canvas.current.getContext('2d')?.drawImage(image, 0, 0)
        after = next.id
        const takenAt = performance.now() - 1000 * parseFloat(next.age ?? '0')
        const shown = { ...next, shown: next.shown!, region: next.region!, takenAt }
        setPreview(shown)
        setError('')
        notify.current(shown)
      }
      image.close()
    }
    const poll = async () => {
      while (!signal.aborted) {
        let wait = pause
        try {
          if (!document.hidden) await fetchNext()
        } catch (failure) {
          // The camera's state explains every other failure.
          if (failure instanceof RefusedError && failure.status === undecodableStatus) {
            setError(failure.message)
          }
          wait = pauseAfterError
        }
        await new Promise((resume) => setTimeout(resume, wait))
      }
    }
    void poll()
    return () => controller.abort()
  }, [path.id, path.name, request.session, region, zoom])

  return { canvas, preview, error }
}
