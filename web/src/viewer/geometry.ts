// Pan and zoom. Pure functions. A pane is measured in CSS pixels, and an image in its own pixels.
import type { Box } from '../wire.gen.ts'

export interface Size {
  width: number
  height: number
}

export interface Point {
  x: number
  y: number
}

/** The image point at the centre of the pane, and the CSS pixels per image pixel. */
export interface Transform extends Point {
  zoom: number
}

const maxZoom = 64
const maxAutomaticZoom = 16
/** A pane shows this multiple of a defect's longer side, and a thumbnail that one. */
const paneContext = 2.7
const thumbnailContext = 2.2
/** CSS pixels. */
const maxScaleBarWidth = 120

const clamp = (value: number, min: number, max: number) => Math.min(max, Math.max(min, value))

export const centerOf = (box: Box): Point => ({
  x: (box.x1 + box.x2) / 2,
  y: (box.y1 + box.y2) / 2,
})

const longerSide = (box: Box) => Math.max(box.x2 - box.x1, box.y2 - box.y1)

export const boxBetween = (a: Point, b: Point): Box => ({
  x1: Math.min(a.x, b.x),
  y1: Math.min(a.y, b.y),
  x2: Math.max(a.x, b.x),
  y2: Math.max(a.y, b.y),
})

export const fitImage = (image: Size, pane: Size): Transform => ({
  x: image.width / 2,
  y: image.height / 2,
  zoom: Math.min(pane.width / image.width, pane.height / image.height) || 1,
})

/** Centres a defect, with enough context to tell where it is. It shows at least minShare of the image's side. */
export function fitDefect(box: Box, image: Size, pane: Size, minShare = 0): Transform {
  const side = Math.max(longerSide(box), 8)
  const closest = Math.min(
    maxAutomaticZoom,
    fitImage(image, pane).zoom / minShare,
    Math.min(pane.width, pane.height) / (side * paneContext),
  )
  const zoom = Math.max(fitImage(image, pane).zoom, closest)
  return constrain({ ...centerOf(box), zoom }, image, pane)
}

/** Limits the zoom, and keeps the pane's centre on the image. An image that is smaller than the pane is centred. */
export function constrain(transform: Transform, image: Size, pane: Size): Transform {
  const zoom = clamp(transform.zoom, fitImage(image, pane).zoom / 2, maxZoom)
  const constrainAxis = (position: number, imageSide: number, paneSide: number) =>
    paneSide / zoom >= imageSide ? imageSide / 2 : clamp(position, 0, imageSide)
  return {
    x: constrainAxis(transform.x, image.width, pane.width),
    y: constrainAxis(transform.y, image.height, pane.height),
    zoom,
  }
}

/** Zooms so that the image point under a point of the pane stays there. */
export function zoomAt(
  transform: Transform,
  factor: number,
  anchor: Point,
  image: Size,
  pane: Size,
): Transform {
  const dx = anchor.x - pane.width / 2
  const dy = anchor.y - pane.height / 2
  const { zoom } = constrain({ ...transform, zoom: transform.zoom * factor }, image, pane)
  const x = transform.x + dx / transform.zoom - dx / zoom
  const y = transform.y + dy / transform.zoom - dy / zoom
  return constrain({ x, y, zoom }, image, pane)
}

/** The image point under a point of the pane, clamped to the image. */
export const paneToImage = (
  transform: Transform,
  point: Point,
  image: Size,
  pane: Size,
): Point => ({
  x: clamp(transform.x + (point.x - pane.width / 2) / transform.zoom, 0, image.width),
  y: clamp(transform.y + (point.y - pane.height / 2) / transform.zoom, 0, image.height),
})

/** The rectangle that a box of the image covers in the pane, grown by a margin. */
export const imageToPane = (
  transform: Transform,
  box: Box,
  pane: Size,
  margin = 0,
): Point & Size => ({
  x: (box.x1 - transform.x) * transform.zoom + pane.width / 2 - margin,
  y: (box.y1 - transform.y) * transform.zoom + pane.height / 2 - margin,
  width: (box.x2 - box.x1) * transform.zoom + 2 * margin,
  height: (box.y2 - box.y1) * transform.zoom + 2 * margin,
})

/** The longest scale bar that fits, with a length from the 1-2-5 series. */
export function scaleBar(pxPerMm: number, zoom: number): { mm: number; width: number } {
  const maxMm = maxScaleBarWidth / (pxPerMm * zoom)
  const decade = 10 ** Math.floor(Math.log10(maxMm))
  const step = [5, 2].find((multiple) => maxMm >= multiple * decade) ?? 1
  const mm = Number((step * decade).toPrecision(1))
  return { mm, width: mm * pxPerMm * zoom }
}

/** A square crop around a box, within the image. */
export function squareAround(box: Box, image: Size): Box {
  const side = Math.min(Math.max(longerSide(box), 16) * thumbnailContext, image.width, image.height)
  const center = centerOf(box)
  const x1 = clamp(center.x - side / 2, 0, image.width - side)
  const y1 = clamp(center.y - side / 2, 0, image.height - side)
  return { x1, y1, x2: x1 + side, y2: y1 + side }
}
