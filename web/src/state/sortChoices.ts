// The classes that an operator can give to a region that a classifier has flagged. Pure functions.
import type { Recipe, SortClass } from '../wire.gen.ts'
import type { CalledDefect } from './item.ts'

/** Mirrors inspection.ClassNone. */
export const noClass = 'no_class'

export interface SortChoices {
  /** The classes that pass in the region, and those that fail there. Both have the recipe's order, as their keys do. */
  passing: SortClass[]
  failing: SortClass[]
}

/** Undefined unless a classifier has called the defect. Mirrors inspection.ClassifierRules.MayPass. */
export function sortChoices(
  recipe: Pick<Recipe, 'sort' | 'tools' | 'regions'> | undefined,
  defect: CalledDefect | undefined,
): SortChoices | undefined {
  if (!defect?.classEvidence) return
  const classes = (defect.tool ? recipe?.tools[defect.tool]?.sort : recipe?.sort) ?? []
  const demand = recipe?.regions.find((it) => it.name === defect.region)?.demand
  const passes = ({ name, pass }: SortClass) => (demand ? name === demand : pass)
  return { passing: classes.filter(passes), failing: classes.filter((it) => !passes(it)) }
}
