// The node writes the first recipe of every product. The editor takes each new check from such a recipe too.
import { longCall } from '../../../api/routes.ts'
import type { ProposeRecipeRequest } from '../../../wire.gen.ts'
import { toForm } from '../try/api.ts'
import { isMapping, listAt, parseRecipe, type NewTool, type Recipe } from './recipe.ts'
import { setValue, valueAt } from './yamlEdit.ts'

/** Asks for the recipe that suits a person's choices and some images of good parts. */
export function askFirstRecipe(
  product: string,
  choices: ProposeRecipeRequest,
  images: File[],
  signal?: AbortSignal,
) {
  const files = images.map((file) => ({ file }))
  return longCall('POST /v1/collections/{recipe}/first-recipe', {
    path: { recipe: product },
    body: toForm(choices, [], files),
    signal,
  })
}

/** The tool of a card in a first recipe. A model that is still to be taught gets a name that is free in the product. */
export function toolIn(first: string, card: string): NewTool {
  const tool = valueAt(parseRecipe(first), ['tools', card]) as Recipe
  return {
    name: card === 'contrast' ? 'objects' : card,
    settings: (model) => (tool.model ? { ...tool, model } : tool),
  }
}

/** The key `each` of the region that stands for each object in a first recipe. */
export const objectRuleIn = (first: string) =>
  valueAt(listAt(parseRecipe(first)!, ['regions']).at(-1), ['each']) as Recipe

/** These keys of a first recipe are never copied, because the editor has them from the template. */
const ownKeys = ['reference', 'px_per_mm', 'regions', 'tools']

/** Adds the settings that a new product needs for its first check, such as spot checks for a model. */
export function withLineSettings(yaml: string, first: string): string {
  const recipe = parseRecipe(yaml)!
  return Object.entries(parseRecipe(first)!)
    .filter(([key, value]) => !(key in recipe) && !ownKeys.includes(key) && !isMapping(value))
    .reduce((text, [key, value]) => setValue(text, [key], value), yaml)
}
