// The limits of a taught count, and the wider rule that teaching may offer. Pure functions.
import { doubtfulScore } from '../../../../../viewer/detectedParts.ts'
import { keysAt, parseRecipe, textAt, toolPath, toolsOf, type Recipe } from '../../recipe.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'

export interface Range {
  min?: number
  max?: number
}

/** The limits of the count at a path. */
export function rangeAt(recipe: Recipe, count: Path): Range {
  const expected = valueAt(recipe, count) as Range | number | undefined
  return typeof expected === 'number' ? { min: expected, max: expected } : { ...expected }
}

/** The value of a count with these limits, or undefined if they allow any number. */
function countOf({ min, max }: Range) {
  if (!min && max === undefined) return undefined
  return min === max ? min : JSON.parse(JSON.stringify({ min, max }))
}

/** Changes the limits of a class's count. A class without any limit is ignored. */
export function setCount(yaml: string, rule: Path, change: Range): string {
  const recipe = parseRecipe(yaml)!
  const path = [...rule, 'expect']
  const expect = countOf({ ...rangeAt(recipe, path), ...change })
  if (expect === undefined) return setValue(yaml, rule, { ignore: true })
  return valueAt(recipe, path) === undefined
    ? setValue(yaml, rule, { expect, doubtful_at: doubtfulScore })
    : setValue(yaml, path, expect)
}

export const totalPath = (tool: Path) => [...tool, 'objects', 'total']

/** Changes the limits of the total of the tool at a path. */
export function setTotal(yaml: string, tool: Path, change: Range): string {
  const path = totalPath(tool)
  const total = countOf({ ...rangeAt(parseRecipe(yaml)!, path), ...change })
  return total === undefined ? removeValue(yaml, path) : setValue(yaml, path, total)
}

/** The taught counts that limit neither a class nor their total. */
export const unlimitedCounts = (recipe: Recipe) =>
  toolsOf(recipe).filter((tool) => {
    const path = toolPath(tool)
    const classes = keysAt(recipe, [...path, 'classes']).filter((name) => name !== '*')
    const limits = [totalPath(path), ...classes.map((name) => [...path, 'classes', name, 'expect'])]
    const isCount = textAt(recipe, [...path, 'detector']) === 'count' && classes.length > 0
    return isCount && limits.every((it) => valueAt(recipe, it) === undefined)
  })

/** One limit of the offered rule. It has no class if it limits the total. */
export interface Offer {
  class?: string
  offered: Path
  accepted: Path
}

/** The limits that teaching has offered for the tool at a path. */
export const offersOf = (recipe: Recipe, tool: Path): Offer[] =>
  [
    ...keysAt(recipe, [...tool, 'classes']).map((name) => ({
      class: name,
      offered: [...tool, 'classes', name, 'offered'],
      accepted: [...tool, 'classes', name, 'expect'],
    })),
    { offered: [...tool, 'objects', 'offered_total'], accepted: totalPath(tool) },
  ].filter(({ offered }) => valueAt(recipe, offered) !== undefined)

/** Removes the offered rule. If it is accepted, it takes the place of the present limits. */
export function settleOffer(yaml: string, tool: Path, isAccepted: boolean): string {
  const recipe = parseRecipe(yaml)!
  return offersOf(recipe, tool).reduce((text, { offered, accepted }) => {
    const limits = countOf(rangeAt(recipe, offered))
    return removeValue(isAccepted ? setValue(text, accepted, limits) : text, offered)
  }, yaml)
}
