// The page takes every format that the node's converter reads. It always uploads the original file, because an image
// is recognised by its bytes, and it asks the node for a copy only to show the image or to make a template of it.
import { fetchResponse } from '../../../api/http.ts'

/** By the first two bytes, because the name of a file may be wrong. */
const formats: Record<number, string | undefined> = { 0x8950: 'png', 0xffd8: 'jpg', 0x424d: 'bmp' }

/** The node yields to the line, so a large image can take long. Milliseconds. */
const conversionTimeout = 300_000

async function formatOf(file: Blob) {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer())
  return formats[(first << 8) | second]
}

async function convert(file: Blob): Promise<Blob> {
  const body = new FormData()
  body.append('image', file)
  return (await fetchResponse('/v1/images/png', { method: 'POST', body }, conversionTimeout)).blob()
}

/** Decodes an image. The node converts what a browser cannot read, and says why if the file is no image. */
export async function decodeImage(file: Blob, options?: ImageBitmapOptions): Promise<ImageBitmap> {
  const byNode = async () => createImageBitmap(await convert(file), options)
  return (await formatOf(file)) ? createImageBitmap(file, options).catch(byNode) : byNode()
}

/** An image as the file KEY.jpg or KEY.png. It is a copy, because the original may change before it is saved. */
export async function toTemplateFile(key: string, image: Blob): Promise<File> {
  const blob = (await formatOf(image)) === 'jpg' ? image : await convert(image)
  return new File([await blob.arrayBuffer()], `${key}.${await formatOf(blob)}`)
}
