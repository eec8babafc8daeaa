import { useApp } from '../app/context.ts'
import { pickLabel } from '../i18n/index.ts'
import type { Recipe } from '../wire.gen.ts'

/** Returns a function that gives a class its label. If recipes disagree on the label, the model's name stays. */
export function useClassLabel(recipes: Recipe[]) {
  const { t, language } = useApp()
  return (name = '') => {
    const withClass = recipes.filter((recipe) => Object.hasOwn(recipe.classes, name))
    const labels = new Set(
      withClass.map((recipe) => pickLabel(recipe.classes[name].labels, language, name)),
    )
    return labels.size === 1 ? [...labels][0] : name || t.statistics.otherClass
  }
}
