// Which images have chosen a recipe's settings or limits. See ADR 0175.
import type { TestItem } from '../../../../wire.gen.ts'
import { listAt, parseRecipe, type Recipe } from '../recipe.ts'
import { setValue } from '../yamlEdit.ts'

const path = ['fitted_to']

/** The short ids of files that have not joined a collection yet. Only the node can compute them. */
const shortIdsOfFiles = new WeakMap<TestItem, string>()

/** Mirrors inspection.ShortID. */
const shortIdOf = (item: TestItem) =>
  item.id ? `${item.id.slice(0, 6)}-${item.id.slice(-6)}` : shortIdsOfFiles.get(item)

/** A recipe does better on such an image than on new parts, so counts that include the image must say so. */
export const wasFittedTo = (recipe: Recipe, item: TestItem) =>
  listAt(recipe, path).includes(shortIdOf(item))

/** Adds images to those that the recipe names. The earlier images stay, because the settings may still be theirs. */
export function noteFitted(yaml: string, images: { item: TestItem; shortId: string }[]): string {
  for (const { item, shortId } of images) shortIdsOfFiles.set(item, shortId)
  const earlier = listAt(parseRecipe(yaml)!, path)
  const all = new Set([...earlier, ...images.flatMap(({ shortId }) => shortId || [])])
  return all.size > earlier.length ? setValue(yaml, path, [...all]) : yaml
}
