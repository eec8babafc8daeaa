// Where the two pictures lie in their panes: one zoom for both. Pure functions; sizes in CSS pixels, places in picture
// pixels.
import type { Box } from '../wire.ts'

export interface Size {
  width: number
  height: number
}
/** The picture's point in the middle of the pane, and how many CSS pixels one of its pixels takes. */
export interface View {
  x: number
  y: number
  zoom: number
}

/** How the zoom is chosen when the next defect comes: so that the defect fills a part of the pane, the whole board, or as it was. */
export type Mode = 'defect' | 'whole' | 'kept'

export const whole = (picture: Size, pane: Size): View => ({
  x: picture.width / 2,
  y: picture.height / 2,
  zoom: Math.min(pane.width / picture.width, pane.height / picture.height) || 1,
})

/** A defect in the middle, with enough around it to tell where it is. */
export function around(box: Box, picture: Size, pane: Size): View {
  const side = Math.max(box.x2 - box.x1, box.y2 - box.y1, 8)
  const zoom = Math.max(
    whole(picture, pane).zoom,
    Math.min(16, Math.min(pane.width, pane.height) / (side * 2.7)),
  )
  return kept({ x: (box.x1 + box.x2) / 2, y: (box.y1 + box.y2) / 2, zoom }, picture, pane)
}

/** Keeps a point of the picture in the middle of the pane, so that a defect at its edge lies there too; a smaller picture lies in the middle. */
export function kept(v: View, picture: Size, pane: Size): View {
  const zoom = Math.min(64, Math.max(whole(picture, pane).zoom / 2, v.zoom))
  const hold = (at: number, size: number, room: number) =>
    room / zoom >= size ? size / 2 : Math.min(size, Math.max(0, at))
  return {
    x: hold(v.x, picture.width, pane.width),
    y: hold(v.y, picture.height, pane.height),
    zoom,
  }
}

/** Zooms so that the picture's point under (px, py) of the pane stays there. */
export function zoomed(
  v: View,
  factor: number,
  px: number,
  py: number,
  picture: Size,
  pane: Size,
): View {
  const dx = px - pane.width / 2,
    dy = py - pane.height / 2
  const zoom = kept({ ...v, zoom: v.zoom * factor }, picture, pane).zoom
  return kept(
    { x: v.x + dx / v.zoom - dx / zoom, y: v.y + dy / v.zoom - dy / zoom, zoom },
    picture,
    pane,
  )
}

/** The picture's point under (px, py) of the pane; at its edge where that lies outside. */
export const under = (v: View, px: number, py: number, picture: Size, pane: Size) => ({
  x: Math.min(picture.width, Math.max(0, v.x + (px - pane.width / 2) / v.zoom)),
  y: Math.min(picture.height, Math.max(0, v.y + (py - pane.height / 2) / v.zoom)),
})

/** The longest bar of 1, 2 or 5 mm, or tenths or tens of them, that is at most 120 CSS pixels long. */
export function scaleBar(pxPerMm: number, zoom: number): { mm: number; width: number } {
  const most = 120 / (pxPerMm * zoom),
    unit = 10 ** Math.floor(Math.log10(most))
  const mm = Number(((most >= 5 * unit ? 5 : most >= 2 * unit ? 2 : 1) * unit).toPrecision(1))
  return { mm, width: mm * pxPerMm * zoom }
}

/** A square cut of the picture around a box. */
export function cut(box: Box, picture: Size, room = 2.2): Box {
  const side = Math.min(
    Math.max(box.x2 - box.x1, box.y2 - box.y1, 16) * room,
    Math.min(picture.width, picture.height),
  )
  const at = (a: number, b: number, size: number) =>
    Math.min(size - side, Math.max(0, (a + b) / 2 - side / 2))
  const x1 = at(box.x1, box.x2, picture.width),
    y1 = at(box.y1, box.y2, picture.height)
  return { x1, y1, x2: x1 + side, y2: y1 + side }
}
