import { useApp } from '../app/context.ts'
import { builtInLabel, pickLabel } from '../i18n/index.ts'
import { rulesOf } from '../state/rules.ts'
import type { Recipe } from '../wire.gen.ts'

/** Returns a function that gives a class its label. If recipes disagree on the label, the model's name stays. */
export function useClassLabel(recipes: Recipe[]) {
  const { t, language } = useApp()
  return (name = '') => {
    const withClass = recipes.filter((recipe) => Object.hasOwn(rulesOf(recipe), name))
    const labels = new Set(
      withClass.map((recipe) =>
        pickLabel(rulesOf(recipe)[name].labels, language, builtInLabel(name, t)),
      ),
    )
    return labels.size === 1 ? [...labels][0] : builtInLabel(name, t) || t.statistics.otherClass
  }
}
