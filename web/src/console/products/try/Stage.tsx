// An image that can be zoomed and panned by mouse, touch and keyboard, under an overlay.
import { Maximize, ZoomIn, ZoomOut } from 'lucide-react'
import { useLayoutEffect, useMemo, useRef, useState, type KeyboardEvent } from 'react'
import type { PointerEventHandler, ReactNode } from 'react'
import { fetchBlob } from '../../../api/http.ts'
import { constrain, fitImage, imageToPane, zoomAt } from '../../../viewer/geometry.ts'
import type { Point, Size, Transform } from '../../../viewer/geometry.ts'
import { arrangeLabels } from '../../../viewer/labels.ts'
import { useGestures } from '../../../viewer/useGestures.ts'
import type { Viewport } from '../../../viewer/useViewport.ts'
import type { Box } from '../../../wire.gen.ts'
import { useTexts } from '../../ui/useTexts.ts'
import './style.css'
import { decodeImage } from './formats.ts'
import { texts } from './i18n/index.ts'
import { IconButton } from './IconButton.tsx'
import { useAnswer } from './useAnswer.ts'

const zoomStep = 1.5
/** CSS pixels for each arrow key. */
const panStep = 60
/** Selects what lies on the image at a fixed place, so that labels must give way to it. */
const labelObstacles =
  '.zoom-buttons, .handle, .sketch :is(rect, .centred), .canvas-title, .not-verified'

export const arrows: Record<string, Point | undefined> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
}

/** Decodes a file or what a URL gives. The page's policy lets no img element show a file. */
export function useBitmap(source?: Blob | string) {
  const load = async (signal: AbortSignal) =>
    decodeImage(typeof source === 'string' ? await fetchBlob(source, signal) : source!)
  const answer = useAnswer(useMemo(() => (source ? load : undefined), [source]))
  return answer.pending ? { ...answer, value: undefined } : answer
}

/** The pan and zoom of one image. It shows the whole image until somebody zooms. */
export function useImageViewport({ width, height }: Size): Viewport {
  const paneRef = useRef<HTMLDivElement>(null)
  const [paneSize, setPaneSize] = useState({ width: 1, height: 1 })
  const [chosen, setChosen] = useState<Transform>()
  const imageSize = { width, height }
  const whole = fitImage(imageSize, paneSize)
  const fitted = { ...whole, zoom: whole.zoom * 0.99 } // so that an outline at the rim can be seen
  const update = (change: (old: Transform) => Partial<Transform>) =>
    setChosen((old = fitted) => constrain({ ...old, ...change(old) }, imageSize, paneSize))

  useLayoutEffect(() => {
    const observer = new ResizeObserver(([{ contentRect }]) =>
      setPaneSize({ width: contentRect.width || 1, height: contentRect.height || 1 }),
    )
    observer.observe(paneRef.current!)
    return () => observer.disconnect()
  }, [])
  return {
    paneRef,
    paneSize,
    imageSize,
    transform: chosen ? constrain(chosen, imageSize, paneSize) : fitted,
    zoomBy: (factor, anchor = { x: paneSize.width / 2, y: paneSize.height / 2 }) =>
      update((old) => zoomAt(old, factor, anchor, imageSize, paneSize)),
    panBy: (dx, dy) => update(({ x, y, zoom }) => ({ x: x - dx / zoom, y: y - dy / zoom })),
    centerOn: (point) => update(() => point),
    setMeasuredSize() {},
    toggleFit: () => setChosen(undefined),
    showActualSize: () => update(() => ({ zoom: 1 / devicePixelRatio })),
  }
}

export function toPane({ transform, paneSize }: Viewport, { x, y }: Point): Point {
  return imageToPane(transform, { x1: x, y1: y, x2: x, y2: y }, paneSize)
}

export const toPoints = (viewport: Viewport, corners: Point[]) =>
  corners
    .map((corner) => toPane(viewport, corner))
    .map(({ x, y }) => `${x},${y}`)
    .join(' ')

export const cornersOf = ({ x1, y1, x2, y2 }: Box): Point[] => [
  { x: x1, y: y1 },
  { x: x2, y: y1 },
  { x: x2, y: y2 },
  { x: x1, y: y2 },
]

/** A picture and the area of the image that it covers. */
export interface Layer {
  picture: CanvasImageSource
  area?: Box
  opacity?: number
}

interface Props {
  label: string
  viewport: Viewport
  layers: Layer[]
  /** SVG elements, in pixels of the pane. */
  children: ReactNode
  /** With it, dragging draws a box and does not pan. */
  onBoxDrawn?(box: Box): void
  /** Shows the circle within the box that is being drawn. */
  drawsCircle?: boolean
  /** Sees a key first. It takes the key by preventing the default. */
  onKeyDown?(event: KeyboardEvent): void
  onPointerDownCapture?: PointerEventHandler
  onPointerUpCapture?: PointerEventHandler
}

const DraftCircle = ({ x, y, width, height }: Point & Size) => (
  <circle
    className="box selected"
    cx={x + width / 2}
    cy={y + height / 2}
    r={Math.min(width, height) / 2}
  />
)

export function Stage({
  label,
  viewport,
  layers,
  children,
  onBoxDrawn,
  drawsCircle,
  onKeyDown,
  ...on
}: Props) {
  const text = useTexts(texts)
  const canvas = useRef<HTMLCanvasElement>(null)
  const { transform, paneSize, imageSize } = viewport
  const { draftBox, handlers } = useGestures(viewport, !!onBoxDrawn, (box) => onBoxDrawn?.(box))

  // Only what is visible is drawn, so that no image is too large for a canvas.
  useLayoutEffect(() => {
    const context = canvas.current!.getContext('2d')!
    context.canvas.width = paneSize.width * devicePixelRatio
    context.canvas.height = paneSize.height * devicePixelRatio
    context.scale(devicePixelRatio, devicePixelRatio)
    for (const { picture, area, opacity = 1 } of layers) {
      const whole = { x1: 0, y1: 0, x2: imageSize.width, y2: imageSize.height }
      const { x, y, width, height } = imageToPane(transform, area ?? whole, paneSize)
      context.globalAlpha = opacity
      context.imageSmoothingEnabled = area !== undefined || transform.zoom < 3
      context.drawImage(picture, x, y, width, height)
    }
  }, [layers, transform.x, transform.y, transform.zoom, paneSize])

  useLayoutEffect(() => {
    const pane = viewport.paneRef.current!
    const surroundings = pane.closest('.recipe-stage')!.parentElement!
    arrangeLabels(pane, surroundings.querySelectorAll(labelObstacles))
  })

  const buttons = [
    { title: text.fit, Icon: Maximize, keys: '0', run: viewport.toggleFit },
    { title: text.zoomOut, Icon: ZoomOut, keys: '-', run: () => viewport.zoomBy(1 / zoomStep) },
    { title: text.zoomIn, Icon: ZoomIn, keys: '+=', run: () => viewport.zoomBy(zoomStep) },
  ]
  const isZoomed = transform.zoom > fitImage(imageSize, paneSize).zoom
  const onKey = (event: KeyboardEvent) => {
    onKeyDown?.(event)
    if (event.defaultPrevented || event.ctrlKey || event.metaKey) return
    const arrow = arrows[event.key]
    const button = buttons.find(({ keys }) => keys.includes(event.key))
    if (arrow) viewport.panBy(-arrow.x * panStep, -arrow.y * panStep)
    button?.run()
    if (arrow || button) event.preventDefault()
  }
  return (
    <div
      className={`image-viewer recipe-stage ${onBoxDrawn ? 'drawing' : ''}`}
      {...handlers}
      {...on}
    >
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-element-interactions */}
      <div
        className="pane"
        role="application"
        aria-label={label}
        // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- it has its own keys
        tabIndex={0}
        ref={viewport.paneRef}
        onKeyDown={onKey}
      >
        <canvas ref={canvas} />
        <svg className="overlay" aria-hidden="true">
          {children}
          {draftBox && (
            <polygon className="box selected" points={toPoints(viewport, cornersOf(draftBox))} />
          )}
          {draftBox && drawsCircle && (
            <DraftCircle {...imageToPane(transform, draftBox, paneSize)} />
          )}
        </svg>
      </div>
      <div className="zoom-buttons">
        {(isZoomed ? buttons : buttons.slice(-1)).map(({ title, Icon, run }) => (
          <IconButton key={title} title={title} Icon={Icon} onClick={run} />
        ))}
      </div>
    </div>
  )
}
