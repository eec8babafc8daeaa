// Copies the image limits that the node has derived into the recipe that is being edited. See ADR 0175.
import { askFirstRecipe } from './firstRecipe.ts'
import { findersOf } from './objects/rules.ts'
import { isProposed, setProposed } from './proposal.ts'
import { keysAt, listAt, modelOf, parseRecipe, toolsOf, type Recipe } from './recipe.ts'
import { removeValue, setValue, valueAt } from './yamlEdit.ts'

/** Limits by their keys in the recipe's section `image`. */
export type ImageLimits = Record<string, number>

const proposedIn = (first: string) =>
  (valueAt(parseRecipe(first), ['image', 'proposed']) ?? {}) as ImageLimits

/** Asks the node for the limits that suit the image of a good part of this product. */
export async function imageLimitsOf(name: string, recipe: Recipe, file: File) {
  const card = findersOf(recipe).length > 0 ? 'objects' : ''
  return proposedIn((await askFirstRecipe(name, { card }, [file])).yaml)
}

const proposedKeys = (recipe: Recipe) =>
  keysAt(recipe, ['image', 'proposed']).filter((key) => isProposed(recipe, ['image', key]))

export const hasProposedImageLimits = (recipe: Recipe) => proposedKeys(recipe).length > 0

/** Writes the limits that the recipe lacks, and marks them as proposed. */
export const addImageLimits = (yaml: string, limits: ImageLimits) =>
  Object.entries(limits)
    .filter(([key]) => valueAt(parseRecipe(yaml), ['image', key]) === undefined)
    .reduce((text, [key, value]) => setProposed(text, ['image', key], value), yaml)

/** Replaces the limits that are still marked as proposed. With `onlyWiden`, they still admit all that they did. */
export function updateImageLimits(yaml: string, limits: ImageLimits, onlyWiden: boolean): string {
  const recipe = parseRecipe(yaml) ?? {}
  return Object.entries(limits)
    .filter(([key]) => isProposed(recipe, ['image', key]))
    .reduce((text, [key, value]) => {
      const wider = key.startsWith('min') ? Math.min : Math.max
      const present = Number(valueAt(recipe, ['image', key]))
      return setProposed(text, ['image', key], onlyWiden ? wider(present, value) : value)
    }, yaml)
}

/**
 * Whether the limits must also admit images that the template or the good images may not stand for: those of another
 * view, or those that a model has learned, such as the images of another class.
 */
export const hasOtherScenes = (recipe: Recipe) =>
  listAt(recipe, ['views']).length > 1 ||
  keysAt(recipe, ['reference', 'origins']).length > 1 ||
  toolsOf(recipe).some((tool) => modelOf(recipe, tool))

/** Gives a product without a check the limits of a first recipe, because these depend on the kind of check. */
export function withFirstImageLimits(yaml: string, first: string): string {
  const recipe = parseRecipe(yaml)!
  if (!hasProposedImageLimits(recipe) || hasOtherScenes(recipe)) return yaml
  const limits = proposedIn(first)
  const remove = (text: string, key: string) =>
    removeValue(removeValue(text, ['image', key]), ['image', 'proposed', key])
  const rest = proposedKeys(recipe)
    .filter((key) => !(key in limits))
    .reduce(remove, yaml)
  return addImageLimits(updateImageLimits(rest, limits, false), limits)
}

/** Takes over the section `image` from `taught`, which is the recipe that teaching has returned. */
export function withTaughtImageLimits(yaml: string, taught: string): string {
  const before = parseRecipe(yaml)
  return Object.entries(valueAt(parseRecipe(taught), ['image']) ?? {})
    .filter(([key, to]) => JSON.stringify(to) !== JSON.stringify(valueAt(before, ['image', key])))
    .reduce((text, [key, to]) => setValue(text, ['image', key], to), yaml)
}
