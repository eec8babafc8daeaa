import { useMemo, useState } from 'react'
import { fetchBlob } from '../../../api/http.ts'
import { apiURL } from '../../../api/routes.ts'
import type { Size } from '../../../viewer/geometry.ts'
import type { Calibration, Optics } from '../../../wire.gen.ts'
import { useResource } from '../../ui/useResource.ts'
import type { Template } from '../try/api.ts'
import { useAnswer } from '../try/useAnswer.ts'
import { isLocator, isNumbers, keyOf, keysAt, listAt, textAt, type Recipe } from './recipe.ts'

const cameraOf = ({ line, station, camera }: Calibration) => [line, station, camera].join('/')

/**
 * The calibration with which files are measured: that of the camera which took the template or the masters, or else of
 * the first camera with the template's size. A recipe with its own scale uses a calibration only if it names one.
 */
function calibrationFor(recipe: Recipe, all: Calibration[], size: Size, takenBy?: string) {
  const name = textAt(recipe, ['calibration']) || (recipe.px_per_mm ? 'none' : 'default')
  const master = keysAt(recipe, ['tools'])
    .flatMap((tool) => listAt(recipe, ['tools', tool, 'gauge', 'masters']) as Partial<Optics>[])
    .at(-1)
  const named = all.filter((it) => it.name === name)
  if (master) {
    return named.find((it) => cameraOf(it) === master.camera && it.revision === master.calibration)
  }
  return named
    .filter((it) => it === named.find((latest) => cameraOf(latest) === cameraOf(it)))
    .filter(({ width, height }) => width === size.width && height === size.height)
    .find((it) => !takenBy || cameraOf(it) === takenBy)
}

/** A calibrated camera that could take the template, if the recipe's own scale takes precedence over its calibration. */
function overruledCamera(recipe: Recipe, all: Calibration[], size: Size, origin: string) {
  if (!recipe.px_per_mm || recipe.calibration) return undefined
  const lens = calibrationFor({}, all, size, origin.includes('/') ? origin : undefined)
  return lens && cameraOf(lens)
}

/** The size that the recipe demands of the frames for a template, if any. */
export function statedSize(recipe: Recipe, key: string): Size | undefined {
  const size = [[], [key], ['*']]
    .map((view) => listAt(recipe, ['image', 'size', ...view]))
    .find((it) => isNumbers(it, 2))
  return size && { width: size[0], height: size[1] }
}

/** The size of the product's frames, if the template shows only a part that was cut out of such a frame. */
function frameAround(recipe: Recipe, key: string, template: Size): Size | undefined {
  const size = statedSize(recipe, key)
  if (!size || !isLocator(textAt(recipe, ['reference', 'align']))) return undefined
  return size.width === template.width && size.height === template.height ? undefined : size
}

/** The template that the editor shows, with its pixels and its scale. */
export function useTemplate(recipe: Recipe, templates: Template[]) {
  const views = listAt(recipe, ['views']).map(String)
  const stored = templates.map(keyOf)
  const keys = [
    ...new Set(stored.every((it) => views.includes(it)) ? [...views, ...stored] : stored),
  ]
  const [chosen, choose] = useState('')
  const key = keys.includes(chosen) ? chosen : (keys[0] ?? 'part')
  const template = templates.find((candidate) => keyOf(candidate) === key)

  const load = async (signal: AbortSignal) => {
    const { name, sha256 = '', file: added } = template!
    const url = () => apiURL('/v1/templates/{sha256}', { path: { sha256 } })
    const file = added ?? new File([await fetchBlob(url(), signal)], name)
    return { image: { file }, bitmap: await createImageBitmap(file) }
  }
  const answer = useAnswer(useMemo(() => template && load, [template?.file, template?.sha256]))
  const { image, bitmap } = (!answer.pending && answer.value) || {}

  const list = useResource(apiURL('/v1/calibrations'), 15_000)
  const calibrations = list.value?.calibrations ?? []
  const origin = textAt(recipe, ['reference', 'origins', key])
  const takenWith = template?.optics
  const lens = bitmap && calibrationFor(recipe, calibrations, bitmap, takenWith?.camera)
  const scalePath = keysAt(recipe, ['px_per_mm']).length
    ? ['px_per_mm', textAt(recipe, ['px_per_mm', key]) ? key : '*']
    : ['px_per_mm']
  return {
    /** Those of the templates, and the views that lack a template. */
    keys,
    key,
    choose,
    image,
    bitmap,
    /** See frameAround. Such a template cannot be judged. */
    cutFrom: bitmap && frameAround(recipe, key, bitmap),
    error: answer.error,
    pending: answer.pending || (!list.value && !list.error),
    /** Known only for a template that has just come from a camera. */
    takenWith,
    /** Where the template was taken. See origin.ts. */
    origin,
    overruledCamera: bitmap && overruledCamera(recipe, calibrations, bitmap, origin),
    /** With which files are measured. */
    optics: lens && { camera: cameraOf(lens), sensor: lens.sensor, calibration: lens.revision },
    scalePath,
    /** In px/mm. 0: there is none. */
    scale: lens?.pxPerMm ?? (Number(textAt(recipe, scalePath)) || 0),
  }
}

export type ShownTemplate = ReturnType<typeof useTemplate>
