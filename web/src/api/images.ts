// The URLs of a result's images.
import { isLost, locatedPose } from '../viewer/pose.ts'
import type { Box, Result, TaughtImageResponse } from '../wire.gen.ts'
import { apiURL, call } from './routes.ts'

/** Where an image comes from: one file, or tiles. */
export interface ImageSource {
  url: string
  tileURL?(level: number, place: string): string
  thumbnailURL: string
  size: { width: number; height: number }
  /** The file has another size, and is scaled to this one. */
  stretched?: boolean
}

/** An image with more pixels comes in tiles: a browser would take too long to load it whole. */
const maxUntiledPixels = 4096 * 4096
const thumbnailWidth = 300

/** A result's image, or a crop of it, in a format that every browser shows. width is the maximum, in pixels. */
export function previewURL(id: string, width: number, crop?: Box): string {
  const box = crop && [crop.x1, crop.y1, crop.x2, crop.y2].map(Math.round).join()
  return apiURL('/v1/results/{id}/view', { path: { id }, query: { width, box } })
}

/** An example of a class, from the classifier that judged a result. The tool is empty in a recipe without tools. */
export const classExampleURL = (id: string, tool: string, number: number, width: number) =>
  apiURL('/v1/results/{id}/taught/{key}/view', {
    path: { id, key: `class-${number}-${tool}` },
    query: { width },
  })

export const heatmapURL = (id: string) => apiURL('/v1/results/{id}/heatmap', { path: { id } })

const templateRoute = '/v1/recipes/{name}/revisions/{revision}/references/{key}'

export const templatePreviewURL = (
  recipe: { name: string; revision: number },
  key: string,
  width: number,
) => apiURL(`${templateRoute}/view`, { path: { ...recipe, key }, query: { width } })

const sizeOf = ({ image }: Result) => ({ width: image?.width ?? 0, height: image?.height ?? 0 })

const isTiled = ({ size }: ImageSource) => size.width * size.height > maxUntiledPixels

/** A result's image: the camera's own file if browsers can show its format. */
export function imageOf(result: Result): ImageSource {
  const path = { id: result.id }
  const format = result.image?.format
  const isNative = format === 'IMAGE_FORMAT_JPEG' || format === 'IMAGE_FORMAT_PNG'
  const url = apiURL(`/v1/results/{id}/${isNative ? 'image' : 'view'}`, { path })
  const source = { url, size: sizeOf(result), thumbnailURL: previewURL(result.id, thumbnailWidth) }
  const tileURL = (level: number, place: string) =>
    apiURL('/v1/results/{id}/tiles/{level}/{place}', { path: { ...path, level, place } })
  return isTiled(source)
    ? { ...source, url: apiURL('/v1/results/{id}', { path }), tileURL }
    : source
}

/** A good image of the model that judged a result. The model keeps it at the size of its input. */
export function taughtImageOf(
  result: Result,
  { key, width, height }: TaughtImageResponse,
): ImageSource {
  const url = apiURL('/v1/results/{id}/taught/{key}/view', { path: { id: result.id, key } })
  return { url, thumbnailURL: url, size: { width, height }, stretched: true }
}

/** The template that a result was compared with, given the keys of its recipe's templates. */
export function templateOf(result: Result, keys: string[]): ImageSource | undefined {
  const recipe = result.judgements.find((j) => j.recipe?.name)?.recipe
  const isLocated = locatedPose(result) || isLost(result)
  const named = result.frame?.reference || result.frame?.view
  // A product's only template serves every view, unless a model has refused the frame for lack of its own template.
  const lacksOwn = result.judgements.some((j) => j.reason === 'REFERENCE')
  const key = !named || (keys.length === 1 && !lacksOwn) ? keys[0] : named
  if (!recipe || !key || !keys.includes(key)) return
  const path = { ...recipe, key }
  const thumbnailURL = templatePreviewURL(recipe, key, thumbnailWidth)
  const source = { url: apiURL(templateRoute, { path }), size: sizeOf(result), thumbnailURL }
  const tileURL = (level: number, place: string) =>
    apiURL(`${templateRoute}/tiles/{level}/{place}`, { path: { ...path, level, place } })
  // Tiles need the image's size, and the template of a located part may be smaller than the frame.
  return isTiled(source) && !isLocated ? { ...source, tileURL } : source
}

export const fetchTaughtImage = (id: string, signal: AbortSignal) =>
  call('GET /v1/results/{id}/taught', { path: { id }, signal })

/** Only the pixels that the tools were given were kept. */
export const isReduced = ({ image }: Pick<Result, 'image'>) =>
  image?.format === 'IMAGE_FORMAT_REDUCED'

/** A new model or region needs the image as the camera sent it. */
export const hasFullImage = (result: Result) =>
  result.image?.state === 'IMAGE_STATE_KEPT' && !isReduced(result)
