// The node's API for a recipe that is being edited. Names and meaning: proto/assay/v1/trials.proto.
import { longCall, type Form } from '../../../api/routes.ts'
import type { EditedRecipe, Optics, TryImageRequest, TryImageResponse } from '../../../wire.gen.ts'
import { opaque } from './opaque.ts'

/** A dropped file, or a recorded frame. A setup frame is a result too. */
export type TestImage = { file: File } | { result: string; name?: string }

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
export type Wanted = Pick<TryImageRequest, 'sketch' | 'propose' | 'answers'>

export async function tryImage(
  subject: Subject,
  image: TestImage,
  signal?: AbortSignal,
  { sketch, propose, answers, ...facts }: FrameFacts & Wanted = {},
): Promise<TryImageResponse> {
  const request = {
    sketch,
    propose,
    answers,
    ...('file' in image && facts),
    ...('recipe' in subject ? subject : { edited: toEdited(subject) }),
    result: 'result' in image ? image.result : '',
  } satisfies TryImageRequest
  const templates = 'recipe' in subject ? [] : subject.templates
  const sent = 'file' in image ? { file: await opaque(image.file) } : image
  return longCall('POST /v1/try', { body: toForm(request, templates, [sent]), signal })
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
