// The class rules of a recipe, with or without tools. Pure functions.
import type { ClassRule, Recipe } from '../wire.gen.ts'

type Rules = Record<string, ClassRule>

/** The rules of one tool. Without a tool: those of the whole recipe. */
export function rulesOf(recipe: Pick<Recipe, 'classes' | 'tools'> | undefined, tool = ''): Rules {
  if (!recipe) return {}
  if (tool) return recipe.tools[tool]?.classes ?? {}
  const ofTools = Object.values(recipe.tools).flatMap(({ classes }) => Object.entries(classes))
  return { ...Object.fromEntries(ofTools), ...recipe.classes }
}

/** The one class of a taught model that has learned no names. */
const unnamedClass = 'anomaly'

/** Offered for every taught product, so that its defects can be named from the first part on. */
export const commonClasses = ['scratch', 'dent', 'crack', 'stain'] as const

/** The classes that a rule calls, and no person. */
const isBuiltIn = (name: string) =>
  /^(missing|surplus|unsure|wrong_class|no_class|object_at_border|(ambiguous|unknown)_object|edge_not_found|(below|above)_limit|code_.*)$/.test(
    name,
  )

/**
 * The classes that an operator may choose, in a stable order. used are the names that the recipe's defects have had.
 * They lack the unnamed class while operators have named every defect, but each taught model gives a heatmap.
 */
export function classChoices(
  recipe: Pick<Recipe, 'classes' | 'tools'>,
  used: string[],
  hasHeatmap: boolean,
): string[] {
  const rules = rulesOf(recipe)
  const own = Object.keys(rules).filter((name) => name !== '*')
  const isTaught = hasHeatmap || [...own, ...used].includes(unnamedClass)
  const all = new Set([...(isTaught ? commonClasses : []), ...own, ...used])
  return [...all].filter((name) => {
    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined
    return name !== unnamedClass && (rule ? !rule.ignore && !rule.expect : !isBuiltIn(name))
  })
}
