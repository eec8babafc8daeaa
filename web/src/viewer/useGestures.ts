import { useEffect, useRef, useState, type PointerEvent } from 'react'
import { useLatest } from '../ui/hooks.ts'
import type { Box } from '../wire.gen.ts'
import { boxBetween, paneToImage, type Point } from './geometry.ts'
import type { Viewport } from './useViewport.ts'

/** Wheel pixels that change the zoom by a factor of e. */
const wheelScale = 400

const pointOf = (event: { clientX: number; clientY: number }): Point => ({
  x: event.clientX,
  y: event.clientY,
})
const relativeTo = (pane: DOMRect, point: Point): Point => ({
  x: point.x - pane.left,
  y: point.y - pane.top,
})
const paneBounds = (target: EventTarget | null) =>
  (target as Element).closest('.pane')?.getBoundingClientRect()
const distance = (a: Point, b: Point) => Math.max(1, Math.hypot(a.x - b.x, a.y - b.y))

/** Pans by dragging, and zooms by pinching or with the wheel. While isDrawing, the first pointer draws a box. */
export function useGestures(
  viewport: Viewport,
  isDrawing: boolean,
  onBoxDrawn: (box: Box) => void,
) {
  const pointers = useRef(new Map<number, Point>())
  const drawStart = useRef<{ point: Point; pane: DOMRect }>(null)
  const [draftBox, setDraftBox] = useState<Box>()
  useWheelZoom(viewport)

  function boxUpTo(event: PointerEvent): Box | undefined {
    if (!drawStart.current) return
    const { point, pane } = drawStart.current
    const { transform, imageSize, paneSize } = viewport
    const toImage = (p: Point) => paneToImage(transform, relativeTo(pane, p), imageSize, paneSize)
    return boxBetween(toImage(point), toImage(pointOf(event)))
  }

  function onPointerDown(event: PointerEvent<HTMLDivElement>): void {
    if ((event.target as Element).closest('button')) return
    event.currentTarget.setPointerCapture(event.pointerId)
    const pane = paneBounds(event.target)
    if (isDrawing && pane && pointers.current.size === 0) {
      drawStart.current = { point: pointOf(event), pane }
    }
    pointers.current.set(event.pointerId, pointOf(event))
  }

  function onPointerMove(event: PointerEvent): void {
    const from = pointers.current.get(event.pointerId)
    if (!from) return
    if (drawStart.current) return setDraftBox(boxUpTo(event))

    const to = pointOf(event)
    const other = [...pointers.current].find(([id]) => id !== event.pointerId)?.[1]
    if (other) viewport.zoomBy(distance(to, other) / distance(from, other))
    else viewport.panBy(to.x - from.x, to.y - from.y)
    pointers.current.set(event.pointerId, to)
  }

  function onPointerCancel(event: PointerEvent): void {
    pointers.current.delete(event.pointerId)
    drawStart.current = null
    setDraftBox(undefined)
  }

  function onPointerUp(event: PointerEvent): void {
    const box = boxUpTo(event)
    onPointerCancel(event)
    // A box of less than a pixel is a click.
    if (box && Math.min(box.x2 - box.x1, box.y2 - box.y1) >= 1) onBoxDrawn(box)
  }

  return { draftBox, handlers: { onPointerDown, onPointerMove, onPointerUp, onPointerCancel } }
}

/** React's wheel listeners are passive, and could not keep the browser from zooming the page as well. */
function useWheelZoom(viewport: Viewport): void {
  const latest = useLatest(viewport)
  useEffect(() => {
    const viewer = latest.current.paneRef.current?.parentElement
    const onWheel = (event: WheelEvent) => {
      event.preventDefault()
      const pane = paneBounds(event.target)
      if (pane) {
        latest.current.zoomBy(
          Math.exp(-event.deltaY / wheelScale),
          relativeTo(pane, pointOf(event)),
        )
      }
    }
    viewer?.addEventListener('wheel', onWheel, { passive: false })
    return () => viewer?.removeEventListener('wheel', onWheel)
  }, [latest])
}
