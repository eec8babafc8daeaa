import { useLayoutEffect, useRef, useState, type RefObject } from 'react'
import type { ReviewItem } from '../state/item.ts'
import {
  centerOf,
  constrain,
  fitDefect,
  fitImage,
  zoomAt,
  type Point,
  type Size,
  type Transform,
} from './geometry.ts'

/** The pan and zoom that both panes share. It follows the selected defect. */
export interface Viewport {
  paneRef: RefObject<HTMLDivElement | null>
  paneSize: Size
  imageSize: Size
  transform: Transform
  /** Zooms around a point of the pane, by default its centre. */
  zoomBy(factor: number, anchor?: Point): void
  /** Moves the image by CSS pixels. */
  panBy(dx: number, dy: number): void
  centerOn(point: Point): void
  /** Gives the size of an image whose result does not record it. */
  setMeasuredSize(size: Size): void
  /** Switches between the whole image and the selected defect. */
  toggleFit(): void
  showActualSize(): void
}

/** How the zoom is chosen for the next defect. manual keeps the operator's zoom. */
type ZoomMode = 'defect' | 'image' | 'manual'

/** An anomaly has no class that says what to look for, so the part around it must show. Share of the image's side. */
const anomalyContext = 0.5
const unknownSize: Size = { width: 1, height: 1 }

export function useViewport(item: ReviewItem | undefined, defectIndex: number): Viewport {
  const paneRef = useRef<HTMLDivElement>(null)
  const [paneSize, setPaneSize] = useState(unknownSize)
  const [mode, setMode] = useState<ZoomMode>('defect')
  const [transform, setTransform] = useState<Transform>({ x: 0, y: 0, zoom: 1 })
  const [measured, setMeasured] = useState({ itemID: '', size: unknownSize })

  const { width, height } = item?.result.image ?? {}
  const measuredSize = measured.itemID === item?.id ? measured.size : unknownSize
  const imageSize = width && height ? { width, height } : measuredSize
  const isAnomaly = item?.result.judgements.some((j) => j.heatmap && j.regions.length === 0)
  const box = item?.defects[defectIndex]?.box
  const update = (change: (old: Transform) => Partial<Transform>) =>
    setTransform((old) => constrain({ ...old, ...change(old) }, imageSize, paneSize))

  const hasPane = item !== undefined
  useLayoutEffect(() => {
    if (!paneRef.current) return
    const observer = new ResizeObserver(([{ contentRect }]) =>
      setPaneSize({ width: contentRect.width || 1, height: contentRect.height || 1 }),
    )
    observer.observe(paneRef.current)
    return () => observer.disconnect()
  }, [hasPane])

  // A newer revision of an item has the same image and the same boxes, so it moves nothing.
  const subject = [item?.id, defectIndex, paneSize.width, paneSize.height, imageSize.width].join()
  const lastSubject = useRef(subject)
  useLayoutEffect(() => {
    const subjectChanged = lastSubject.current !== subject
    lastSubject.current = subject
    if (mode === 'manual') {
      if (subjectChanged) update(() => (box ? centerOf(box) : {}))
    } else if (mode === 'defect' && box) {
      setTransform(fitDefect(box, imageSize, paneSize, isAnomaly ? anomalyContext : 0))
    } else {
      setTransform(fitImage(imageSize, paneSize))
    }
  }, [subject, mode])

  return {
    paneRef,
    paneSize,
    imageSize,
    transform,
    zoomBy(factor, anchor = { x: paneSize.width / 2, y: paneSize.height / 2 }) {
      setMode('manual')
      setTransform((old) => zoomAt(old, factor, anchor, imageSize, paneSize))
    },
    panBy(dx, dy) {
      update(({ x, y, zoom }) => ({ x: x - dx / zoom, y: y - dy / zoom }))
    },
    centerOn(point) {
      setMode('manual')
      update(() => point)
    },
    setMeasuredSize(size) {
      setMeasured({ itemID: item?.id ?? '', size })
    },
    toggleFit() {
      setMode((old) => (old === 'image' ? 'defect' : 'image'))
    },
    showActualSize() {
      setMode('manual')
      update(() => ({ zoom: 1 / devicePixelRatio }))
    },
  }
}
