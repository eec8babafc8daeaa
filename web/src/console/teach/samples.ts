// Training images in the browser. The page's policy allows no blob: URL, so they are drawn on canvases.
import { previewURL } from '../../api/images.ts'
import { apiURL } from '../../api/routes.ts'
import type { Box, Result } from '../../wire.gen.ts'
import { decodeImage } from '../products/try/formats.ts'
import { fetchFile, type ImageSource } from './api.ts'

export type Label = 'good' | 'bad' | 'out'

/** width and height are the upright original's, px. */
export interface Sample {
  id: number
  name: string
  source: ImageSource
  checksum: number
  preview: ImageBitmap
  width: number
  height: number
  label: Label
  /** Around the defects of a bad part. */
  boxes: Box[]
  /** The class of the defect, if a folder or an annotation names it. */
  class?: string
  /** The image joins the collection for testing, and is not taught. */
  isReserved?: boolean
  /** The engineer has answered where the defect is, perhaps without a box. */
  asked?: boolean
  /** Of a frame that is sent as a file. */
  serial: string
}

const previewWidth = 480
const largeWidth = 1600
/** Ids must differ from those of the samples that an earlier page has stored. */
let count = 1000 * Date.now()

export async function sampleFromFile(file: File): Promise<Sample> {
  const whole = await decodeImage(file)
  const { width, height } = whole
  const preview = await createImageBitmap(whole, {
    resizeWidth: Math.min(width, previewWidth),
    resizeQuality: 'medium',
  })
  whole.close()
  return {
    id: ++count,
    name: file.name,
    source: file,
    checksum: await checksumOf(file),
    preview,
    width,
    height,
    label: 'good',
    boxes: [],
    serial: '',
  }
}

/** Whether an image was chosen twice, such as a product's first image, and later its whole folder. */
export const isSameImage = (a: Sample, b: Sample) =>
  a.source === b.source || (a.name === b.name && a.checksum === b.checksum)

/** FNV-1a. Files of different folders can share their name, size and date. */
async function checksumOf(file: File): Promise<number> {
  const bytes = new Uint8Array(await file.arrayBuffer())
  return bytes.reduce((sum, byte) => Math.imul(sum ^ byte, 0x01000193), 0x811c9dc5)
}

/** Gives a stored sample its preview again. */
export async function restoreSample(sample: Omit<Sample, 'preview'>): Promise<Sample> {
  const { source, name } = sample
  const file =
    source instanceof File ? source : await fetchFile(previewURL(source, previewWidth), name)
  return { ...sample, preview: (await sampleFromFile(file)).preview }
}

/** The image at a size at which a small defect shows. */
export async function enlarge({ source, name, width }: Sample): Promise<ImageBitmap> {
  const resizeWidth = Math.min(width, largeWidth)
  const file =
    source instanceof File ? source : await fetchFile(previewURL(source, resizeWidth), name)
  return decodeImage(file, { resizeWidth, resizeQuality: 'high' })
}

const nameOf = ({ frame, key }: Result) => frame?.serial || `${key.camera} #${key.seq}`

/** A frame with every pixel as a model gets it. */
export function frameAsFile(result: Result): Promise<File> {
  const isRaw = result.image?.format === 'IMAGE_FORMAT_RAW'
  const path = { id: result.id }
  return fetchFile(apiURL(`/v1/results/{id}/${isRaw ? 'png' : 'image'}`, { path }), nameOf(result))
}

export async function sampleFromFrame(result: Result): Promise<Sample> {
  // A running camera replaces its setup frames within seconds, so the browser keeps a copy.
  if (result.simulated) {
    return {
      ...(await sampleFromFile(await frameAsFile(result))),
      serial: result.frame?.serial ?? '',
    }
  }

  // The record of a frame that no model has seen may lack its size.
  const { width, height } = result.image ?? {}
  const file = width
    ? fetchFile(previewURL(result.id, previewWidth), nameOf(result))
    : frameAsFile(result)
  const sample = await sampleFromFile(await file)
  return {
    ...sample,
    source: result.id,
    width: width || sample.width,
    height: height || sample.height,
  }
}
