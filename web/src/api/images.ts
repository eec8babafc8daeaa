// The URLs of a result's images.
import { isLost, locatedPose } from '../viewer/pose.ts'
import type { Box, Result, TaughtImageResponse } from '../wire.gen.ts'
import { fetchJSON, recipeRevisionURL, resultURL } from './http.ts'

/** Where an image comes from: one file, or tiles. */
export interface ImageSource {
  url: string
  tilesURL?: string
  thumbnailURL: string
  size: { width: number; height: number }
  /** The file has another size, and is scaled to this one. */
  stretched?: boolean
}

/** An image with more pixels comes in tiles: a browser would take too long to load it whole. */
const maxUntiledPixels = 4096 * 4096

/** A result's image, or a crop of it, in a format that every browser shows. width is the maximum, in pixels. */
export function previewURL(id: string, width: number, crop?: Box): string {
  const url = `${resultURL(id)}/view?width=${width}`
  return crop ? `${url}&box=${[crop.x1, crop.y1, crop.x2, crop.y2].map(Math.round)}` : url
}

export const heatmapURL = (id: string) => `${resultURL(id)}/heatmap`

export const templateURL = (recipe: { name: string; revision: number }, key: string) =>
  `${recipeRevisionURL(recipe.name, recipe.revision)}/references/${encodeURIComponent(key)}`

function toSource(result: Result, baseURL: string, fileURL: string): ImageSource {
  const size = { width: result.image?.width ?? 0, height: result.image?.height ?? 0 }
  const thumbnailURL = `${baseURL}/view?width=300`
  if (size.width * size.height <= maxUntiledPixels) return { url: fileURL, size, thumbnailURL }
  return { url: baseURL, tilesURL: `${baseURL}/tiles`, size, thumbnailURL }
}

/** A result's image: the camera's own file if browsers can show its format. */
export function imageOf(result: Result): ImageSource {
  const baseURL = resultURL(result.id)
  const format = result.image?.format
  const isNative = format === 'IMAGE_FORMAT_JPEG' || format === 'IMAGE_FORMAT_PNG'
  return toSource(result, baseURL, isNative ? `${baseURL}/image` : `${baseURL}/view`)
}

/** A good image of the model that judged a result. The model keeps it at the size of its input. */
export function taughtImageOf(
  result: Result,
  { key, width, height }: TaughtImageResponse,
): ImageSource {
  const url = `${resultURL(result.id)}/taught/${encodeURIComponent(key)}/view`
  return { url, thumbnailURL: url, size: { width, height }, stretched: true }
}

/** The template that a result was compared with, given the keys of its recipe's templates. */
export function templateOf(result: Result, keys: string[]): ImageSource | undefined {
  const recipe = result.judgements.find((j) => j.recipe?.name)?.recipe
  const isLocated = locatedPose(result) || isLost(result)
  const named = result.frame?.reference || result.frame?.view
  const key = named && !(isLocated && keys.length === 1) ? named : keys[0]
  if (!recipe || !key || !keys.includes(key)) return
  const url = templateURL(recipe, key)
  const source = toSource(result, url, url)
  // Tiles need the image's size, and the template of a located part may be smaller than the frame.
  return isLocated ? { ...source, tilesURL: undefined } : source
}

export const fetchTaughtImage = (id: string, signal: AbortSignal) =>
  fetchJSON<TaughtImageResponse>(`${resultURL(id)}/taught`, { signal })
