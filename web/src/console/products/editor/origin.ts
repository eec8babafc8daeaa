// Writes into a recipe where its constants were measured. See ADR 0140. Pure functions. An origin is 'file', a
// camera's full name, or '' if it is unknown.
import type { Optics } from '../../../wire.gen.ts'
import { folderLine } from '../../start/api.ts'
import type { Template } from '../try/api.ts'
import { keyOf, keysAt, listAt, parseRecipe, textAt } from './recipe.ts'
import { removeValue, setValue, valueAt, type Path } from './yamlEdit.ts'

const file = 'file'

/** The images of a sample folder count as files. */
export const originOf = (optics?: Pick<Optics, 'camera'>) =>
  !optics?.camera || optics.camera.startsWith(`${folderLine}/`) ? file : optics.camera

const write = (yaml: string, path: Path, origin: string) =>
  origin ? setValue(yaml, path, origin) : removeValue(yaml, path)

export const setTemplateOrigin = (yaml: string, template: Template) =>
  setValue(yaml, ['reference', 'origins', keyOf(template)], originOf(template.optics))

/** Notes that some of a tool's constants were taken from an image, while the others stay as they are. */
export function addToolOrigin(yaml: string, tool: Path, origin: string): string {
  const path = [...tool, 'origin']
  const stated = [valueAt(parseRecipe(yaml), path) ?? []].flat()
  // A camera must not vouch for older constants whose origin is unknown.
  if (!origin || stated.includes(origin) || (stated.length === 0 && origin !== file)) return yaml
  return setValue(yaml, path, stated.length > 0 ? [...stated, origin] : origin)
}

/** Notes that a tool's constants were taken anew from an image. A gauge's masters stay, and keep their origin. */
export function setToolOrigin(yaml: string, tool: Path, origin: string): string {
  const masters = listAt(parseRecipe(yaml)!, [...tool, 'gauge', 'masters'])
  return masters.every((master) => valueAt(master, ['camera']))
    ? write(yaml, [...tool, 'origin'], origin)
    : addToolOrigin(yaml, tool, origin)
}

const scaleOrigin = 'px_per_mm_origin'

/** scale is the path of px_per_mm, or of its entry for one view. */
export function scaleOriginOf(yaml: string, scale: Path): string {
  const recipe = parseRecipe(yaml)!
  return textAt(recipe, [scaleOrigin]) || textAt(recipe, scale.with(0, scaleOrigin))
}

/** Sets the origin of the scale at a path. The scales of other views keep their origins. */
export function setScaleOrigin(yaml: string, scale: Path, origin: string): string {
  const recipe = parseRecipe(yaml)!
  const common = textAt(recipe, [scaleOrigin])
  const entries = keysAt(recipe, ['px_per_mm']).map((view) => [view, common])
  const text =
    common && entries.length > 0 ? setValue(yaml, [scaleOrigin], Object.fromEntries(entries)) : yaml
  return write(text, scale.with(0, scaleOrigin), origin)
}
