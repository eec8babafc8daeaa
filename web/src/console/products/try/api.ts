// The node's API for a recipe that is being edited. Names and meaning: proto/assay/v1/trials.proto.
import { fetchJSON } from '../../../api/http.ts'
import type { EditedRecipe, TryImageRequest, TryImageResponse } from '../../../wire.gen.ts'

/** These calls yield to the line, so they may take long on a busy node. Milliseconds. */
const timeout = 3600_000

/** A dropped file, or a recorded frame. A setup frame is a result too. */
export type TestImage = { file: File } | { result: string; name?: string }

/** A reference image: one that the node has, or a new file. */
export interface Template {
  name: string
  sha256?: string
  file?: File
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

/** Sends a request with the new reference images, and with the files among some images. */
export function postForm<T>(
  url: string,
  request: object,
  templates: Template[],
  images: TestImage[] = [],
  signal?: AbortSignal,
): Promise<T> {
  const body = new FormData()
  body.append('request', JSON.stringify(request))
  for (const { name, file } of templates) if (file) body.append('template', file, name)
  for (const image of images) if ('file' in image) body.append('image', image.file)
  return fetchJSON<T>(url, { method: 'POST', body, signal }, timeout)
}

/** What the frame of a file would state. A recorded frame has its own. */
export type FrameFacts = Pick<TryImageRequest, 'view' | 'reference'>

export function tryImage(
  subject: Subject,
  image: TestImage,
  signal?: AbortSignal,
  facts?: FrameFacts,
): Promise<TryImageResponse> {
  const request = {
    ...('file' in image && facts),
    ...('recipe' in subject ? subject : { edited: toEdited(subject) }),
    result: 'result' in image ? image.result : '',
  } satisfies TryImageRequest
  return postForm('/v1/try', request, 'recipe' in subject ? [] : subject.templates, [image], signal)
}
