// How an image becomes a template, and how a product begins with that template.
import { fetchBlob } from '../../../api/http.ts'
import { apiURL, call } from '../../../api/routes.ts'
import type { Size } from '../../../viewer/geometry.ts'
import type { Template, TestImage } from '../try/api.ts'
import { toTemplateFile } from '../try/formats.ts'
import type { Edit } from './edits.ts'
import { askFirstRecipe } from './firstRecipe.ts'
import { texts } from './i18n/index.ts'
import { setTemplateOrigin } from './origin.ts'

export async function opticsOf(id: string) {
  const { key, frame } = (await call('GET /v1/results/{id}', { path: { id } })).result
  const camera = [key.line, key.station, key.camera].join('/')
  return { camera, sensor: frame?.sensor ?? '', calibration: frame?.calibration ?? 0 }
}

/** The file of a belt's window carries its part's box, which a PNG of its pixels would lack. */
async function fetchFrame(id: string): Promise<Blob> {
  const { frame } = (await call('GET /v1/results/{id}', { path: { id } })).result
  return fetchBlob(apiURL(`/v1/results/{id}/${frame?.window ? 'image' : 'png'}`, { path: { id } }))
}

/** Adds the section "belt", if there is one, to a recipe that has none. */
export const withBelt = (yaml: string, belt?: string) =>
  belt ? `${yaml.trimEnd()}\n${belt}` : yaml

/** Throws unless the image is readable. */
export async function readTemplate(key: string, image: TestImage): Promise<[Template, Size]> {
  const blob = 'file' in image ? image.file : await fetchFrame(image.result)
  const file = await toTemplateFile(key, blob)
  const size = await createImageBitmap(file).catch(() => undefined)
  const language = document.documentElement.lang.startsWith('zh') ? 'zh' : 'en'
  if (!size) throw new Error(texts[language].unreadable)
  const optics = 'result' in image ? await opticsOf(image.result) : undefined
  return [{ name: file.name, file, optics, stamp: file.lastModified }, size]
}

/** The recipe of a new product, which has a template and image limits, and no check yet. */
export async function firstEdit(
  name: string,
  file: File,
  optics: Template['optics'],
): Promise<Omit<Edit, 'taught'>> {
  const [read] = await readTemplate('part', { file })
  const template = { ...read, optics }
  const { yaml } = await askFirstRecipe(name, { template: true }, [read.file!])
  return {
    yaml: setTemplateOrigin(yaml, template),
    templates: [template],
    models: [],
    base: 0,
  }
}
