// Folders whose names and annotations say which images are good or bad. The node reads them with the code of "assay teach".
import { longCall } from '../../../api/routes.ts'
import type { Box, LabelledFile, LabelFoldersRequest, PartLabels } from '../../../wire.gen.ts'
import {
  isHidden,
  isImage,
  isInMaskFolder,
  pathOf,
  selectImages,
  stemOf,
  type Skipped,
} from './files.ts'
import { decodeImage } from './formats.ts'
import { texts } from './i18n/index.ts'

export type Label = 'good' | 'bad'

export interface LabelledImage {
  file: File
  label?: Label
  /** The class of the defect. */
  class?: string
  boxes?: Box[]
  /** The boxes of the image's parts, if the person has said that the annotations mark parts. */
  partLabels?: PartLabels
  /** The image lies in a folder such as val or test, so it must not be taught. */
  isReserved?: boolean
}

/** The node reads these files. Of any other file it needs only the name. */
const isAnnotation = ({ name }: File) =>
  /\.((nd)?jsonl?|xml|[ct]sv|txt|ya?ml|names|labels)$/i.test(name)

/** A JSON request may have 4 MiB. */
const maxRequestLength = 4_000_000

/** Tells a photograph from a mask by its many shades, as isPhotograph in internal/capture/files does. */
async function isPhotograph(file: File): Promise<boolean> {
  const side = 128
  const options = { resizeWidth: side, resizeHeight: side, resizeQuality: 'pixelated' } as const
  const context = new OffscreenCanvas(side, side).getContext('2d')!
  context.drawImage(await decodeImage(file, options), 0, 0)
  const { data } = context.getImageData(0, 0, side, side)
  const shades = Array.from({ length: side * side }, (_, i) =>
    Math.max(...data.subarray(4 * i, 4 * i + 3)),
  )
  const midtones = shades.filter((it) => it > 8 && it < 247)
  return new Set(shades).size > 16 && midtones.length > shades.length / 10
}

async function findMasks(images: File[]): Promise<Set<File>> {
  const isPNG = (file: File) => /\.png$/i.test(file.name)
  const stems = new Set(images.map(stemOf))
  const otherThanPNG = new Set(images.filter((it) => !isPNG(it)).map(stemOf))
  const masks = new Set<File>()
  for (const file of images) {
    const isNamedAsMask =
      isInMaskFolder(file) ||
      stems.has(/^(.+)_(mask|gt|label)$/i.exec(stemOf(file))?.[1] ?? '/') ||
      (isPNG(file) && otherThanPNG.has(stemOf(file)))
    if (isNamedAsMask && !(await isPhotograph(file).catch(() => false))) masks.add(file)
  }
  return masks
}

/** The content of a file, compressed with gzip, in base64. */
async function pack(content: Blob): Promise<string> {
  const packed = new Response(content.stream().pipeThrough(new CompressionStream('gzip')))
  const bytes = new Uint8Array(await packed.arrayBuffer())
  return btoa(Array.from(bytes, (it) => String.fromCharCode(it)).join(''))
}

/** LabelMe embeds the whole image in its file. Text in another encoding than UTF-8 stays as it is. */
async function withoutImageData(file: File): Promise<Blob> {
  if (!/\.json$/i.test(file.name)) return file
  const text = await file.text()
  const isUTF8 = !text.includes('\uFFFD')
  return isUTF8 ? new Blob([text.replace(/"imageData"\s*:\s*"[^"]*"/, '"imageData": null')]) : file
}

async function sizeOf(file: File) {
  const image = await decodeImage(file).catch(() => undefined)
  const size = { width: image?.width ?? 0, height: image?.height ?? 0 }
  image?.close()
  return size
}

/** Describes files for the node. The images of parts stay in the browser. */
async function describe(files: File[]) {
  const masks = await findMasks(files.filter(isImage))
  const needsSizes = masks.size > 0 || files.some(isAnnotation)
  const described = []
  for (const file of files) {
    const path = pathOf(file)
    if (isImage(file) && !masks.has(file)) {
      described.push({ path, ...(needsSizes && (await sizeOf(file))) })
    } else {
      const isRead = masks.has(file) || isAnnotation(file)
      described.push({ path, gzip: await pack(isRead ? await withoutImageData(file) : new Blob()) })
    }
  }
  return described
}

async function askNode(files: File[], body: LabelFoldersRequest) {
  if (JSON.stringify(body).length > maxRequestLength) {
    const language = document.documentElement.lang.startsWith('zh') ? 'zh' : 'en'
    throw new Error(texts[language].tooManyAnnotations)
  }
  const found = await longCall('POST /v1/folder-labels', { body })
  const { images, reserved, notes, partLabels } = found
  const byPath = new Map(files.map((file) => [pathOf(file), file]))
  const toImage = (it: LabelledFile): LabelledImage => ({
    file: byPath.get(it.path)!,
    label: it.defective ? 'bad' : 'good',
    class: it.class,
    boxes: it.boxes,
    partLabels: partLabels[it.path],
    isReserved: reserved.includes(it),
  })
  return { images: [...images, ...reserved].map(toImage), notes }
}

/** Asks what the boxes in so many images mark. It gives no answer if the person cancels. */
export type AskAboutBoxes = (images: number) => Promise<'parts' | 'defects' | undefined>

/** Reads a folder that is given as good. Its boxes may mark parts or defects, which only a person can tell. */
async function askAboutGood(files: File[], body: LabelFoldersRequest, ask: AskAboutBoxes) {
  const asParts = await askNode(files, { ...body, boxesMarkParts: true })
  const marked = asParts.images.filter((it) => it.partLabels?.boxes.length).length
  const meaning = marked > 0 ? await ask(marked) : 'defects'
  if (!meaning) return { images: [] }
  return meaning === 'parts' ? asParts : askNode(files, body)
}

const isInFolder = (file: File) => pathOf(file).includes('/')

/**
 * Picks the images among some files, and labels them. `label` applies where neither a folder's name nor an annotation
 * says more. Without `label`, annotations are not read, because their boxes may mark parts instead of defects.
 */
export async function labelFiles(
  files: File[],
  label?: Label,
  ask?: AskAboutBoxes,
): Promise<{ images: LabelledImage[]; skipped: Skipped; notes?: string[] }> {
  const { images, skipped } = selectImages(files)
  if (label && (files.some(isInFolder) || (files.length > 1 && files.some(isAnnotation)))) {
    const visible = files.filter((it) => !isHidden(it))
    const body = { files: await describe(visible), defective: label === 'bad' }
    const { hidden } = skipped
    const found =
      label === 'good' && ask ? askAboutGood(visible, body, ask) : askNode(visible, body)
    return { ...(await found), skipped: hidden ? { hidden } : {} }
  }
  const body = { files: images.map((it) => ({ path: pathOf(it) })), assumeNothing: true }
  const named = images.some(isInFolder) ? (await askNode(images, body)).images : []
  const byFile = new Map(named.map((it) => [it.file, it]))
  return { images: images.map((file) => byFile.get(file) ?? { file, label }), skipped }
}
