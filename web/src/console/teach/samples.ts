// Training images in the browser. The page's policy allows no blob: URL, so they are drawn on canvases.
import { previewURL } from '../../api/images.ts'
import type { Result } from '../../wire.gen.ts'
import type { ImageSource } from '../products/api.ts'

/** width and height are the upright original's, px. */
export interface Sample {
  id: number
  name: string
  source: ImageSource
  preview: ImageBitmap
  width: number
  height: number
  good: boolean
}

const previewWidth = 480
let count = 0

export async function sampleFromFile(file: File): Promise<Sample> {
  if (!/^image\/(jpeg|png)$/.test(file.type)) throw new Error(file.type)
  const whole = await createImageBitmap(file)
  const { width, height } = whole
  const preview = await createImageBitmap(whole, {
    resizeWidth: Math.min(width, previewWidth),
    resizeQuality: 'medium',
  })
  whole.close()
  return { id: ++count, name: file.name, source: file, preview, width, height, good: true }
}

export async function sampleFromFrame(result: Result): Promise<Sample> {
  // The record of a frame that no model has seen may lack its size.
  const response = await fetch(
    result.image?.width ? previewURL(result.id, previewWidth) : `/v1/results/${result.id}/image`,
  )
  const blob = await response.blob()
  const sample = await sampleFromFile(
    new File([blob], result.frame?.serial || result.id, { type: blob.type }),
  )
  return {
    ...sample,
    source: result.id,
    width: result.image?.width || sample.width,
    height: result.image?.height || sample.height,
  }
}
