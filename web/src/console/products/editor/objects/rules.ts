// A region can stand for each object that another region finds. That other region is the finder. Pure functions.
import type { Point } from '../../../../viewer/geometry.ts'
import type { Box } from '../../../../wire.gen.ts'
import { addTool, freeName, keysAt, listAt, parseRecipe, regionTexts } from '../recipe.ts'
import { shapesOf, textAt, toolPath, type NewTool, type Recipe, type Shape } from '../recipe.ts'
import { removeValue, setValue, valueAt, type Path } from '../yamlEdit.ts'

/** Mirrors inspection.MaxObjects. */
export const maxObjects = 256

/** An object in px of its image. Only a count knows its outline. */
export interface FoundObject {
  box: Box
  outline?: Point[]
}

export const findsOnly = (tool?: Recipe) =>
  valueAt(tool, ['count', 'find_only']) === true || tool?.detector === 'finder'

const nameOf = (recipe: Recipe, { path }: Shape) => textAt(recipe, [...path, 'name'])

export const toolOf = (recipe: Recipe, { path }: Shape) => textAt(recipe, [...path, 'tool'])

/** The region that finds the objects for which a region stands. */
export const finderOf = (recipe: Recipe, { finder }: Shape) =>
  finder ? shapesOf(recipe).find((it) => nameOf(recipe, it) === finder) : undefined

/** Whether some region stands for the objects that a region finds. */
export const handsOn = (recipe: Recipe, region: Shape) =>
  shapesOf(recipe).some(({ finder }) => finder && finder === nameOf(recipe, region))

/** The regions that hand objects on, and those that were made to do so. */
export const findersOf = (recipe: Recipe) =>
  shapesOf(recipe).filter(
    (it) =>
      handsOn(recipe, it) || findsOnly(valueAt(recipe, ['tools', toolOf(recipe, it)]) as Recipe),
  )

/** The names of the finders whose objects nothing checks yet. */
export const idleFinders = (recipe: Recipe) =>
  findersOf(recipe).flatMap((it) => (handsOn(recipe, it) ? [] : nameOf(recipe, it)))

/** Mirrors inspection.Object.Extent. */
function lengthOf({ box, outline = [] }: FoundObject): number {
  let length = Math.max(box.x2 - box.x1, box.y2 - box.y1)
  for (const p of outline) {
    for (const q of outline) length = Math.max(length, Math.hypot(p.x - q.x, p.y - q.y))
  }
  return length
}

const longest = (objects: FoundObject[]) => Math.max(0, ...objects.map(lengthOf))

/** The objects that a detector hands on are no defects by themselves. A rule that counts a class stays. */
function withoutCalls(yaml: string, tool: string): string {
  const recipe = parseRecipe(yaml)!
  const classes = [...toolPath(tool), 'classes']
  return keysAt(recipe, classes)
    .filter((label) => valueAt(recipe, [...classes, label, 'expect']) === undefined)
    .reduce((text, label) => setValue(text, [...classes, label], { ignore: true }), yaml)
}

/**
 * Appends a region with a new tool, which checks each object of a finder. The tool and the rule for the objects come
 * from the node's first recipe. `models` are the names that the tool's model must not take.
 */
export function addObjectCheck(
  yaml: string,
  finder: Shape,
  preset: NewTool,
  rule: Recipe,
  models: string[],
): string {
  const recipe = parseRecipe(yaml)!
  const path = ['regions', listAt(recipe, ['regions']).length]
  const each = { ...rule, of: nameOf(recipe, finder) }
  const region = { name: freeName(preset.name, regionTexts(recipe, 'name')), each }
  const added = setValue(withoutCalls(yaml, toolOf(recipe, finder)), path, region)
  return addTool(added, path, preset, models)
}

/** The choices of the borders at which objects are ignored. */
export const ignoredBorders: Record<string, string[]> = {
  none: [],
  sides: ['left', 'right'],
  ends: ['top', 'bottom'],
  all: ['left', 'right', 'top', 'bottom'],
}

/**
 * Sets the borders of the rule at a path. An object that is longer than a good one is never ignored, so the rule also
 * needs that length. Until teaching measures it, it comes from the good objects of the template.
 */
export function setIgnoredBorders(yaml: string, each: Path, sides: string[], good: FoundObject[]) {
  const borders = [...each, 'ignore_border']
  const length = [...each, 'max_length_px']
  if (sides.length === 0) return removeValue(yaml, borders)
  const text = setValue(yaml, borders, sides)
  if (valueAt(parseRecipe(yaml), length) || good.length === 0) return text
  return setValue(text, length, Math.ceil(1.1 * longest(good)))
}

/** The highest limit of each key in an entry of `ranges`. Mirrors recipe.rangeKeyOf. */
export const rangeKeys = {
  area_px: 1e9,
  length_px: 1e5,
  solidity: 1,
  silhouette_px: 1e9,
  grey: 255,
}

export type RangeKey = keyof typeof rangeKeys

/** The limits of one key in an entry of `ranges`. An end that limits nothing is undefined. */
export function rangeOf(recipe: Recipe, entry: Path, key: RangeKey) {
  const [low, high] = listAt(recipe, [...entry, key]).map(Number)
  return [low || undefined, high === rangeKeys[key] && key.endsWith('_px') ? undefined : high]
}

/** Sets the limits of one key in an entry of the list `ranges`, and creates that list if it is missing. */
export function setRange(yaml: string, entry: Path, key: RangeKey, ends: (number | undefined)[]) {
  const [low, high] = ends
  const list = entry.slice(0, -1)
  if (low === undefined && high === undefined) {
    return removeValue(yaml, [...entry, key], list.length - 1)
  }
  const range = [low ?? 0, high ?? rangeKeys[key]]
  if (listAt(parseRecipe(yaml)!, list).length === 0) return setValue(yaml, list, [{ [key]: range }])
  return setValue(yaml, [...entry, key], range)
}

/** The keys below a detector's `objects` that teaching writes. */
const taughtKeys = [
  'background',
  'foreign_contrast',
  'max_dust_px',
  'max_length_px',
  'ranges',
  'offered_total',
]

/** Takes over the sizes that teaching has measured on the objects, and the guards of their detectors. `taught` is the recipe that teaching has returned. */
export function withMeasuredSizes(yaml: string, taught: string): string {
  const recipe = parseRecipe(yaml) ?? {}
  const measured = parseRecipe(taught) ?? {}
  let text = yaml
  for (const region of shapesOf(recipe).filter(({ finder }) => finder)) {
    const index = regionTexts(measured, 'name').indexOf(nameOf(recipe, region))
    for (const key of ['size_px', 'max_length_px', 'ranges']) {
      const size = valueAt(measured, ['regions', index, 'each', key])
      if (size) text = setValue(text, [...region.path, 'each', key], size)
    }
  }
  for (const tool of ['', ...keysAt(recipe, ['tools'])]) {
    for (const path of taughtKeys.map((key) => [...toolPath(tool), 'objects', key])) {
      const value = valueAt(measured, path)
      if (value !== undefined) text = setValue(text, path, value)
    }
  }
  return text
}
