// The image limits that a new product takes from its images. See ADR 0176.
import { useEffect, useRef } from 'react'
import { tryImage, type StripImage } from '../try/api.ts'
import type { Editing } from './context.ts'
import { isProposed, setProposed } from './proposal.ts'
import { listAt, parseRecipe, toolPath, toolsOf, type Recipe } from './recipe.ts'
import { valueAt } from './yamlEdit.ts'

/** Limits by their keys in the recipe's section `image`. */
export type ImageLimits = Record<string, number>

/** The node measures an image only together with a recipe. */
const anyRecipe = JSON.stringify({
  name: 'limits',
  budget: '1m',
  image: { size: 'any' },
  regions: [{ name: 'corner', tool: 'corner', box: [0, 0, 8, 8] }],
  tools: { corner: { brightness: { min: 1 } } },
})

/** Asks the node for the limits that suit the image of a good part. */
export const imageLimitsOf = async (file: File): Promise<ImageLimits> =>
  (await tryImage({ yaml: anyRecipe, templates: [], models: [] }, { file })).imageLimits

export const hasProposedImageLimits = (recipe: Recipe) =>
  ['min_mean', 'max_mean'].some((key) => isProposed(recipe, ['image', key]))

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
 * view, or of another class.
 */
export const hasOtherScenes = (recipe: Recipe) =>
  listAt(recipe, ['views']).length > 1 ||
  Object.keys(valueAt(recipe, ['reference', 'origins']) ?? {}).length > 1 ||
  toolsOf(recipe).some((tool) => valueAt(recipe, [...toolPath(tool), 'sort']))

/** Widens the proposed limits for a further kind of part, unless its image is nearly black. */
export function admit(yaml: string, limits: ImageLimits): string {
  const isLit = 4 * limits.min_mean > Number(valueAt(parseRecipe(yaml), ['image', 'min_mean']))
  return isLit ? updateImageLimits(yaml, limits, true) : yaml
}

/**
 * Admits the examples of a classifier while the recipe is being edited. A bottle of dark juice may have half the
 * brightness of the template, and must still get its class.
 */
export function useAdmittedExamples({ isDirty, strip, collection, recipe, changeText }: Editing) {
  // Each image widens the limits only once, so that Undo can take the change back.
  const seen = useRef(new WeakSet<StripImage>())
  useEffect(() => {
    if (!isDirty || !hasProposedImageLimits(recipe)) return
    const isRefused = ({ mean }: { mean: number }) =>
      mean < Number(valueAt(recipe, ['image', 'min_mean'])) ||
      mean > Number(valueAt(recipe, ['image', 'max_mean']))
    const isExample = (image: StripImage) => collection.itemOf(image).classes.length > 0
    const refused = strip.judged.filter(
      ({ image, light }) =>
        light && isRefused(light) && !seen.current.has(image) && isExample(image),
    )
    if (refused.length === 0) return
    for (const { image } of refused) seen.current.add(image)
    const admitAll = (yaml: string) => refused.reduce((to, it) => admit(to, it.light!.limits), yaml)
    changeText(admitAll, 'image limits')
  })
}
