// The node's API for a recipe that is being edited. Names and meaning: proto/assay/v1/trials.proto.
import { previewURL } from '../../../api/images.ts'
import { longCall, type Form } from '../../../api/routes.ts'
import type { EditedRecipe, Optics, TryImageRequest, TryImageResponse } from '../../../wire.gen.ts'
import { itemURL } from '../../collection/context.ts'

/** Where a test set has an image. */
type ItemRef = { testSet: string; item: string }

/** A file has a serial if it is the copy of a camera's frame. */
type FileImage = { file: File; serial?: string }

/** A recorded frame. A setup frame is a result too, but does not come from the line. */
type FrameImage = { result: string; name?: string; isSetup?: boolean }

/** An image that a person has added. It gets `stored` when it joins a collection. */
export type TestImage = (FileImage | FrameImage) & { stored?: ItemRef }

export const filesIn = (images: TestImage[]) =>
  images.flatMap((it) => ('file' in it ? it.file : []))

/** An image that the page knows only from a collection. */
export type StoredImage = { stored: ItemRef; name: string; isRecorded: boolean }

export type StripImage = TestImage | StoredImage

export const isRecorded = (image: StripImage) =>
  'isRecorded' in image ? image.isRecorded : 'result' in image

/** The file of an image, or the URL of a copy that is at most so many pixels wide. */
export function pictureOf(image: StripImage, width: number): File | string {
  if ('file' in image) return image.file
  if ('result' in image) return previewURL(image.result, width)
  return itemURL(image.stored.testSet, { id: image.stored.item }, width)
}

/** A template: one that the node has, or a new file. */
export interface Template {
  name: string
  sha256?: string
  file?: File
  /** Tells two new files of one name apart, because JSON leaves a file's content out. */
  stamp?: number
  /** Of the camera that has just taken the file. */
  optics?: Optics
}

export interface Unsaved {
  yaml: string
  templates: Template[]
  /** Versions that are activated with it, each as NAME@VERSION. */
  models: string[]
}

/** What judges: a recipe's active revision, or a recipe that is not saved. */
export type Subject = { recipe: string } | Unsaved

export const toEdited = ({ yaml, templates, models }: Unsaved) =>
  ({
    yaml,
    templates: templates.flatMap(({ name, sha256 }) =>
      sha256 ? [{ name, sha256, data: '' }] : [],
    ),
    models,
  }) satisfies EditedRecipe

/** A form of a request with the new templates, and with the files among some images. */
export function toForm<T>(
  request: NoInfer<T>,
  templates: Template[],
  images: TestImage[] = [],
): Form<T> {
  const body = new FormData()
  body.append('request', JSON.stringify(request))
  for (const { name, file } of templates) if (file) body.append('template', file, name)
  for (const image of images) if ('file' in image) body.append('image', image.file)
  return body
}

/** What the frame of a file would state. A recorded frame has its own. */
export type FrameFacts = Pick<TryImageRequest, 'view' | 'reference' | 'optics'>

/** What the tools should return besides the verdict. */
export type Wanted = Pick<TryImageRequest, 'sketch' | 'propose' | 'answers' | 'readings'>

export function tryImage(
  subject: Subject,
  image: StripImage,
  signal?: AbortSignal,
  { sketch, propose, answers, readings, ...facts }: FrameFacts & Wanted = {},
): Promise<TryImageResponse> {
  const request = {
    sketch,
    propose,
    answers,
    readings,
    ...('result' in image ? { result: image.result } : { ...facts, ...image.stored }),
    ...('recipe' in subject ? subject : { edited: toEdited(subject) }),
  } satisfies TryImageRequest
  const templates = 'recipe' in subject ? [] : subject.templates
  const sent = 'file' in image && !image.stored ? [image] : []
  return longCall('POST /v1/try', { body: toForm(request, templates, sent), signal })
}

/** Asks the node for two opposite corners of the part's box. There are none if no part stands out. */
export async function partCorners(file: File) {
  const { box } = await longCall('POST /v1/part-box', { body: toForm({}, [], [{ file }]) })
  return box
    ? [
        { x: box.x1, y: box.y1 },
        { x: box.x2, y: box.y2 },
      ]
    : []
}
