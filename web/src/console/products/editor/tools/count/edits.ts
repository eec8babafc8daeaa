// Edits of a count's settings that change several keys at once.
import { isProposed, setProposed } from '../../proposal.ts'
import { listAt, parseRecipe, textAt, type Recipe } from '../../recipe.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'

/** The limits of the area that are in force, whether the recipe states them or not. Mirrors count.parse. */
export function areasOf(recipe: Recipe, tool: Path) {
  const stated = (key: string) => Number(textAt(recipe, [...tool, 'count', key]))
  const min = stated('min_area_px') || Math.round(0.8 * Math.PI * (stated('diameter_px') / 2) ** 2)
  return { min_area_px: min, max_area_px: stated('max_area_px') || Math.floor(1.6 * min) }
}

/** States both limits of the area, because their defaults would follow an edit of another key. */
export const pinAreas = (tool: Path) => (yaml: string) =>
  Object.entries(areasOf(parseRecipe(yaml)!, tool)).reduce(
    (text, [key, area]) => (area ? setValue(text, [...tool, 'count', key], area) : text),
    yaml,
  )

/**
 * Lets objects pass that are not round. Without a diameter, the largest area must be less than twice the smallest, or
 * two touching objects could pass as one. Proposed areas are narrowed to that ratio, and typed areas stay.
 */
function dropDiameter(yaml: string, tool: Path): string {
  const widestRatio = 1.95
  const at = (key: string) => [...tool, 'count', key]
  const recipe = parseRecipe(yaml)!
  if (!textAt(recipe, at('diameter_px'))) return yaml
  const dropped = removeValue(pinAreas(tool)(yaml), at('diameter_px'))
  const { min_area_px: min, max_area_px: max } = areasOf(recipe, tool)
  const mayNarrow = ['min_area_px', 'max_area_px'].every((key) => isProposed(recipe, at(key)))
  if (max < 2 * min || !mayNarrow || valueAt(recipe, at('enclosed'))) return dropped
  const least = Math.ceil(Math.sqrt((min * max) / widestRatio))
  const raised = setProposed(dropped, at('min_area_px'), least)
  return setProposed(raised, at('max_area_px'), Math.floor(widestRatio * least))
}

/** Removes the diameter and every limit of the shape. */
export function allowAnyShape(yaml: string, tool: Path): string {
  const recipe = parseRecipe(yaml)!
  return ['aspect_ratio', 'circularity', 'hole_share']
    .map((key) => [...tool, 'count', key])
    .filter((setting) => listAt(recipe, setting).length > 0)
    .reduce((edited, setting) => setValue(edited, setting, 'any'), dropDiameter(yaml, tool))
}
