// The node's API for teaching a belt. Names and meaning: proto/assay/v1/belt_teaching.proto.
import { call, longCall } from '../../api/routes.ts'
import type { Work } from '../../ui/hooks.ts'
import type { Size } from '../../viewer/geometry.ts'
import type { BeltVideo, Box } from '../../wire.gen.ts'

/** A frame in which a person gives every part a box, in px of the frame. */
export interface Marked {
  frame: number
  parts: Box[]
}

/** What a person has done with a video. */
export interface Marks {
  video: BeltVideo
  /** Parts are followed only here. */
  area: Box
  frames: Marked[]
}

export const wholeOf = ({ width, height }: Size): Box => ({ x1: 0, y1: 0, x2: width, y2: height })

/** Begins with two frames that lie far apart, so that they show different parts. */
export const firstMarks = (video: BeltVideo): Marks => ({
  video,
  area: wholeOf(video.size!),
  frames: [1, 2].map((n) => ({ frame: Math.floor((n * video.seconds.length) / 3), parts: [] })),
})

export function uploadVideo(file: File, work: Work) {
  const body = new FormData()
  body.append('video', file)
  return longCall('POST /v1/belt-videos', { body, ...work })
}

const bytesOf = (base64: string) => Uint8Array.from(atob(base64), (it) => it.charCodeAt(0))

/** Returns what a frame shows within a box. */
export async function fetchFrame(video: BeltVideo, frame: number, box: Box, signal: AbortSignal) {
  const path = { id: video.id, frame }
  const { jpeg } = await call('GET /v1/belt-videos/{id}/frames/{frame}', { path, signal })
  const whole = await createImageBitmap(new Blob([bytesOf(jpeg)]))
  const scale = whole.width / video.size!.width // The node shrinks a large frame.
  const side = (from: number, to: number) => Math.max(scale * (to - from), 1)
  const [width, height] = [side(box.x1, box.x2), side(box.y1, box.y2)]
  return createImageBitmap(whole, scale * box.x1, scale * box.y1, width, height).finally(() =>
    whole.close(),
  )
}

/** Returns a file for each whole part of the video. The file carries the part's box, so it must not be encoded again. */
export async function fetchWindows({ id }: BeltVideo, signal: AbortSignal): Promise<File[]> {
  const { windows } = await longCall('GET /v1/belt-videos/{id}/windows', { path: { id }, signal })
  const nameOf = (i: number) => `window-${String(i + 1).padStart(3, '0')}.jpg`
  return windows.map((it, i) => new File([bytesOf(it)], nameOf(i), { type: 'image/jpeg' }))
}

const storageKey = 'assay.belt'

/** The marks outlast a reload. The node keeps the video for an hour. */
export function restoreMarks(): { name: string; marks?: Marks } | undefined {
  try {
    return JSON.parse(sessionStorage.getItem(storageKey) ?? '')
  } catch {
    return undefined
  }
}

export function storeMarks(name: string, marks?: Marks): void {
  try {
    sessionStorage.setItem(storageKey, JSON.stringify({ name, marks }))
  } catch {
    // The browser's storage is full or forbidden, so a reload begins again.
  }
}
