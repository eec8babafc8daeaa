// Uploads of labelled files to a test set.
import { longCall } from '../../api/routes.ts'
import type { Work } from '../../ui/hooks.ts'
import type { Box, TestSetAddition } from '../../wire.gen.ts'
import type { LabelledImage } from '../products/try/folders.tsx'

/** Adds a file to the form of POST /v1/testsets/{name}/files. */
export function appendFile(
  form: FormData,
  file: File,
  image: { label: string; class?: string; boxes: Box[] },
): void {
  const isBad = image.label === 'bad'
  if (isBad && (image.class || image.boxes.length > 0)) {
    form.append('next', JSON.stringify({ class: image.class, boxes: image.boxes }))
  }
  form.append(isBad ? 'defect' : 'good', file)
}

/** Adds images to a test set, with the form's other fields. In a product's own set, reserved images are for testing. */
export async function addFiles(
  name: string,
  images: LabelledImage[],
  fields: Record<string, string>,
  work: Work,
): Promise<TestSetAddition> {
  const send = async (some: LabelledImage[], use?: string) => {
    const body = new FormData()
    for (const [field, value] of Object.entries(fields)) body.set(field, value)
    if (use) body.set('use', use)
    for (const it of some) appendFile(body, it.file, it)
    const path = { name }
    return (await longCall('POST /v1/testsets/{name}/files', { path, body, ...work })).addition!
  }
  const reserved = name.includes(':') ? [] : images.filter((it) => it.isReserved)
  if (reserved.length === 0) return send(images)
  const others = images.filter((it) => !it.isReserved)
  if (others.length === 0) return send(reserved, 'testing')
  const first = await send(others)
  const second = await send(reserved, 'testing')
  return {
    ...second,
    added: first.added + second.added,
    known: first.known + second.known,
    rejected: [...first.rejected, ...second.rejected],
    otherUse: [...first.otherUse, ...second.otherUse],
  }
}
