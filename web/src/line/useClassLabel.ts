import { useApp } from '../app/context.ts'
import { builtInLabel, pickLabel, regionLabel } from '../i18n/index.ts'
import { parseCell } from '../state/cell.ts'
import { faultNames } from '../state/faults.ts'
import { parseKind } from '../state/kind.ts'
import { rulesOf } from '../state/rules.ts'
import type { Recipe } from '../wire.gen.ts'

/** Returns a function that gives a class its label. If recipes disagree on the label, the model's name stays. */
export function useClassLabel(recipes: Recipe[]) {
  const { t, language } = useApp()
  return (name = '') => {
    // The statistics add up the checks that have the same name, even if their products name the fault differently.
    const names = [...new Set(recipes.flatMap((recipe) => faultNames(recipe, name, language)))]
    if (names.some(Boolean)) {
      const { region = '' } = parseKind(name)
      const inCell = (it: string) =>
        parseCell(region) ? t.valueIn(it, regionLabel(t, region)) : it
      return names.map((it) => (it ? inCell(it) : builtInLabel(name, t))).join(' / ')
    }
    const withClass = recipes.filter((recipe) => Object.hasOwn(rulesOf(recipe), name))
    const labels = new Set(
      withClass.map((recipe) =>
        pickLabel(rulesOf(recipe)[name].labels, language, builtInLabel(name, t)),
      ),
    )
    return labels.size === 1 ? [...labels][0] : builtInLabel(name, t) || t.statistics.otherClass
  }
}
