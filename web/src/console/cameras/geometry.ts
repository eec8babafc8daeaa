import type { CameraNumber, PixelRect } from '../../wire.gen.ts'

export interface Point {
  x: number
  y: number
}

export interface Size {
  width: number
  height: number
}

/** In image pixels. */
const minSide = 8

export const clamp = (value: number, low: number, high: number) =>
  Math.max(low, Math.min(value, high))

export const centreOf = (r: PixelRect): Point => ({
  x: r.x + (r.width >> 1),
  y: r.y + (r.height >> 1),
})

export const boxBetween = (a: Point, b: Point): PixelRect => ({
  x: Math.min(a.x, b.x),
  y: Math.min(a.y, b.y),
  width: Math.max(minSide, Math.abs(a.x - b.x)),
  height: Math.max(minSide, Math.abs(a.y - b.y)),
})

const arrows: Record<string, ['x', 'width', number] | ['y', 'height', number]> = {
  ArrowLeft: ['x', 'width', -1],
  ArrowRight: ['x', 'width', 1],
  ArrowUp: ['y', 'height', -1],
  ArrowDown: ['y', 'height', 1],
}

/** Moves or resizes a box by a twentieth of the image. Undefined if the key is no arrow. */
export function nudge(box: PixelRect, image: Size, key: string, resize: boolean) {
  if (!(key in arrows)) return
  const [start, side, sign] = arrows[key]
  const step = sign * Math.ceil(image[side] / 20)
  return resize
    ? { ...box, [side]: clamp(box[side] + step, minSide, image[side] - box[start]) }
    : { ...box, [start]: clamp(box[start] + step, 0, image[side] - box[side]) }
}

/** The greatest value that a camera takes for a feature, and that is not above this one if there is any. */
export function snap(value: number, { min, max, step }: CameraNumber): number {
  const within = clamp(value, min, max)
  return within - ((within - min) % (step || 1))
}
