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
