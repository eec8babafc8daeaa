// Settings that a tool takes from the template. See ADR 0122.
import { tryImage } from '../try/api.ts'
import { isMapping, parseRecipe, type Outline, type Recipe } from './recipe.ts'
import type { ShownTemplate } from './useTemplate.ts'
import { removeValue, setValue, valueAt, type Path } from './yamlEdit.ts'

/**
 * Asks for the settings with which the template passes a tool, as a JSON merge patch. Throws the reason if none suit.
 * The node gets a recipe with only this tool, so that this works while the rest of the product is unfinished.
 */
export async function askProposal(
  template: ShownTemplate,
  tool: Recipe,
  { corners }: Outline,
  signal: AbortSignal,
): Promise<Recipe> {
  const yaml = JSON.stringify({
    name: 'proposal',
    budget: '1m',
    image: { size: [template.bitmap!.width, template.bitmap!.height] },
    px_per_mm: template.scale || undefined,
    regions: [{ name: 'new', tool: 'new', polygon: corners.map(({ x, y }) => [x, y]) }],
    tools: { new: tool },
  })
  const { sketches, judgement } = await tryImage(
    { yaml, templates: [], models: [] },
    template.image!,
    signal,
    { optics: template.optics, propose: true },
  )
  const { proposal, refusal } = sketches[0] ?? {}
  if (!proposal) throw new Error(refusal || judgement.detail)
  return JSON.parse(proposal)
}

const patched = (yaml: string, path: Path, patch: Recipe): string =>
  Object.entries(patch).reduce((text, [key, value]) => {
    if (value === null) return removeValue(text, [...path, key], path.length)
    return isMapping(value)
      ? patched(text, [...path, key], value)
      : setValue(text, [...path, key], value)
  }, yaml)

/** Where the proposed value of a setting at tools.NAME.KIND.KEY is noted. */
const noteOf = (setting: Path) => setting.with(2, 'proposed')

/** Applies a proposal to the settings at tools.NAME.KIND, and marks these of their keys as proposed. */
export function applyProposal(yaml: string, path: Path, patch: Recipe, marked: string[]): string {
  const text = patched(yaml, path, patch)
  const settings = Object.entries(valueAt(parseRecipe(text), path) as Recipe)
  // After the first proposal, a setting that the patch leaves alone may be a person's choice.
  const isFirst = !valueAt(parseRecipe(yaml), noteOf(path))
  const notes = settings.filter(([key]) => marked.includes(key) && (isFirst || key in patch))
  return setValue(text, noteOf(path), Object.fromEntries(notes))
}

/** Whether a setting still has the value that was proposed. */
export function isProposed(recipe: Recipe, setting: Path): boolean {
  if (setting[0] !== 'tools' || setting.length < 4) return false
  const proposed = valueAt(recipe, noteOf(setting))
  return proposed !== undefined && String(proposed) === String(valueAt(recipe, setting))
}

/** Writes a setting in another unit or scale. A proposed setting stays marked. */
export function convertSetting(yaml: string, setting: Path, value: number): string {
  const text = setValue(yaml, setting, value)
  return isProposed(parseRecipe(yaml)!, setting) ? setValue(text, noteOf(setting), value) : text
}
