// Fits a recipe to a template of another size. Pure functions.
import type { Size } from '../../../viewer/geometry.ts'
import { boundsOf, listAt, parseRecipe, setOutline, shapesOf } from './recipe.ts'
import { isNumbers, templateOf, textAt, type Outline } from './recipe.ts'
import { boxesOf } from './toolKinds.ts'
import { setValue, valueAt } from './yamlEdit.ts'

/** Sets image.size for the template with one of the keys, and stretches that template's shapes along with the image. */
export function resize(yaml: string, key: string, keys: string[], from: Size, to: Size): string {
  const recipe = parseRecipe(yaml)!
  let text = setSize(yaml, key, [to.width, to.height])
  if (from.width === to.width && from.height === to.height) return text
  const stretched = ({ isBox, corners }: Outline) => ({
    isBox,
    corners: corners.map(({ x, y }) => ({
      x: Math.round((x * to.width) / from.width),
      y: Math.round((y * to.height) / from.height),
    })),
  })
  for (const shape of shapesOf(recipe)) {
    const isShared = keys.length > 1 && templateOf(recipe, shape, keys) !== key
    if (isShared || shape.corners.length === 0) continue
    text = setOutline(text, shape.path, stretched(shape))
    const pitchPath = [...shape.path, 'repeat', 'pitch_px']
    const pitch = valueAt(recipe, pitchPath)
    if (isNumbers(pitch, 2)) {
      const exact = [(pitch[0] * to.width) / from.width, (pitch[1] * to.height) / from.height]
      const rounded = exact.map((px) => Number(px.toFixed(2)))
      text = setValue(text, pitchPath, rounded)
    }
    for (const box of boxesOf(recipe, textAt(recipe, [...shape.path, 'tool']), 'en')) {
      text = setValue(text, box.path, boundsOf(stretched(box)))
    }
  }
  return text
}

function setSize(yaml: string, key: string, size: number[]): string {
  const recipe = parseRecipe(yaml)!
  const path = ['image', 'size']
  const stated = valueAt(recipe, path)
  const views = listAt(recipe, ['views']).map(String)
  if (!stated || stated === 'any' || String(stated) === String(size)) return yaml
  if (!Array.isArray(stated)) {
    const hasOwn = views.includes(key) || valueAt(stated, [key])
    return setValue(yaml, [...path, hasOwn ? key : '*'], size)
  }
  const isOneOfViews = views.length > 1 && views.includes(key)
  return setValue(yaml, path, isOneOfViews ? { '*': stated, [key]: size } : size)
}
