// The images of a product as teaching shows them.
import { useMemo } from 'react'
import { fetchBlob } from '../../api/http.ts'
import { apiURL } from '../../api/routes.ts'
import type { Size } from '../../viewer/geometry.ts'
import type { Box, Result, TestItem } from '../../wire.gen.ts'
import type { StripImage, TestImage } from '../products/try/api.ts'
import type { Label } from '../products/try/folders.ts'
import { decodeImage } from '../products/try/formats.ts'
import { useAnswer } from '../products/try/useAnswer.ts'
import { fetchFile } from './api.ts'

/** A labelled image of the product's collection. */
export interface Sample {
  /** The id of the item. */
  id: string
  name: string
  image: StripImage
  item: TestItem
  label: Label
  /** Around the defects of a bad part. */
  boxes: Box[]
  /** The image is reserved for testing, and is not taught. */
  isReserved: boolean
  /** This browser has added the image. */
  isOwn: boolean
}

async function readSize({ id, image, item }: Sample): Promise<Size> {
  // The node records the size only of raw pixels, and of frames that a model has seen.
  if (item.image?.width) return item.image
  const path = { name: image.stored!.testSet, id }
  const file =
    'file' in image
      ? image.file
      : await fetchBlob(apiURL('/v1/testsets/{name}/items/{id}/image', { path }))
  const bitmap = await decodeImage(file)
  const { width, height } = bitmap
  bitmap.close()
  return { width, height }
}

/** The size of a sample's upright original, in px. It is absent until it has been read. */
export function useSize(sample?: Sample): { size?: Size; error?: string } {
  const read = useMemo(() => sample && (() => readSize(sample)), [sample?.id])
  const { value, pending, error } = useAnswer(read)
  return { size: pending ? undefined : value, error }
}

const nameOf = ({ frame, key }: Result) => frame?.serial || `${key.camera} #${key.seq}`

/** A frame with every pixel as a model gets it. */
export function frameAsFile(result: Result): Promise<File> {
  const isRaw = result.image?.format === 'IMAGE_FORMAT_RAW'
  const path = { id: result.id }
  return fetchFile(apiURL(`/v1/results/{id}/${isRaw ? 'png' : 'image'}`, { path }), nameOf(result))
}

export async function imageOfFrame(result: Result): Promise<TestImage> {
  if (!result.simulated) return { result: result.id, name: nameOf(result) }
  // A running camera replaces its setup frames within seconds, so the browser takes a copy.
  return { file: await frameAsFile(result), serial: result.frame?.serial }
}
