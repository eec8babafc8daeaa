// The classes of a classifier, and the regions that get them. Pure functions. See ADR 0154.
import type { Box, ClassLabel } from '../../../../../wire.gen.ts'
import { cellsOf } from '../../grid.ts'
import { boundsOf, listAt, parseRecipe, shapesOf, textAt, toolPath } from '../../recipe.ts'
import type { Outline, Recipe } from '../../recipe.ts'
import { removeValue, setValue, valueAt } from '../../yamlEdit.ts'

/** These mirror inspection.MaxSortClasses, teach.MinExamples and teach.AdvisedExamples. */
export const maxClasses = 20
export const minExamples = 3
export const advisedExamples = 10

export interface SortClass {
  name: string
  number: number
  pass?: boolean
}

/** A region, or one cell of a repeated region. */
export interface SortedRegion {
  name: string
  tool: string
  demand: string
  /** It is absent if the whole image is sorted. */
  crop?: Box
}

const listPath = (tool: string) => [...toolPath(tool), 'sort']

export const classesOf = (recipe: Recipe, tool: string): SortClass[] =>
  listAt(recipe, listPath(tool)).map((entry) => ({
    name: textAt(entry as Recipe, ['name']),
    number: Number(valueAt(entry, ['number'])) || 0,
    pass: valueAt(entry, ['pass']) === true,
  }))

function cropOf(outline: Outline): Box {
  const [x1, y1, x2, y2] = boundsOf(outline)
  return { x1, y1, x2, y2 }
}

/** The regions of all classifiers in a view. Mirrors testset.SortedRegions. */
export function sortedRegions(recipe: Recipe, view: string): SortedRegion[] {
  if (recipe.sort) return [{ name: 'image', tool: '', demand: '' }]
  return shapesOf(recipe).flatMap((shape) => {
    const of = (key: string) => textAt(recipe, [...shape.path, key])
    if (!valueAt(recipe, listPath(of('tool'))) || !['', view].includes(of('view'))) return []
    const region = { name: of('name'), tool: of('tool'), demand: of('demand') }
    if (!shape.repeat) return { ...region, crop: cropOf(shape) }
    return cellsOf(shape, shape.repeat).map((cell) => ({
      ...region,
      name: `${region.name}-r${cell.row}c${cell.column}`,
      crop: cropOf(cell),
    }))
  })
}

/** Mirrors inspection.ClassifierRules.MayPass. */
export const mayPass = ({ demand }: SortedRegion, { name, pass = false }: SortClass) =>
  demand ? demand === name : pass

/** Whether the intersection over union exceeds testset.SamePlace. */
function isSamePlace(a: Box, b: Box): boolean {
  const area = ({ x1, y1, x2, y2 }: Box) => Math.max(x2 - x1, 0) * Math.max(y2 - y1, 0)
  const shared = area({
    x1: Math.max(a.x1, b.x1),
    y1: Math.max(a.y1, b.y1),
    x2: Math.min(a.x2, b.x2),
    y2: Math.min(a.y2, b.y2),
  })
  return shared > 0.5 * (area(a) + area(b) - shared)
}

/** A region's label. A label whose region has gone belongs to the region in its place, as it does on the node. */
export const findLabel = (labels: ClassLabel[], region: SortedRegion, all: SortedRegion[]) =>
  labels.find((it) => it.region === region.name) ??
  labels.find(
    (it) =>
      region.crop &&
      it.crop &&
      isSamePlace(it.crop, region.crop) &&
      !all.some(({ name }) => name === it.region),
  )

/**
 * Returns the classes to add for some names. Each gets a number above `last`, unless images still carry its name from
 * an earlier version. A class fails until the engineer says otherwise, unless its name plainly means good.
 */
export function newClasses(
  names: string[],
  known: SortClass[],
  labels: ClassLabel[],
  last: number,
): SortClass[] {
  const added: SortClass[] = []
  let highest = [...known, ...labels].reduce((n, it) => Math.max(n, it.number), last)
  for (const name of new Set(names)) {
    if (known.some((it) => it.name === name)) continue
    const isFree = (n: number) => ![...known, ...added].some(({ number }) => number === n)
    const earlier = labels.find((it) => it.name === name && isFree(it.number))
    const pass = /^(good|ok|normal|pass)$/i.test(name)
    added.push({ name, number: earlier?.number ?? ++highest, pass })
  }
  return added
}

export const addClasses = (yaml: string, tool: string, added: SortClass[]) =>
  added.length === 0
    ? yaml
    : setValue(yaml, listPath(tool), [...classesOf(parseRecipe(yaml)!, tool), ...added])

export const setPass = (yaml: string, tool: string, index: number, pass: boolean) =>
  setValue(yaml, [...listPath(tool), index, 'pass'], pass)

/** The paths of the keys by which regions demand a class. */
export const demandsOf = (recipe: Recipe, tool: string, name: string) =>
  shapesOf(recipe)
    .filter(({ path }) => textAt(recipe, [...path, 'tool']) === tool)
    .map(({ path }) => [...path, 'demand'])
    .filter((path) => textAt(recipe, path) === name)

export function renameClass(yaml: string, tool: string, index: number, to: string): string {
  const recipe = parseRecipe(yaml)!
  const own = [...listPath(tool), index, 'name']
  return [own, ...demandsOf(recipe, tool, textAt(recipe, own))].reduce(
    (text, path) => setValue(text, path, to),
    yaml,
  )
}

export const removeClass = (yaml: string, tool: string, index: number) =>
  removeValue(yaml, [...listPath(tool), index], listPath(tool).length)

/**
 * The class of each dropped file, which is its folder on the first level where the folders differ. For example,
 * all/good/day1 and all/bad/day1 give good and bad. A loose file has no class, and neither has a folder "unsure".
 */
export function folderClasses(paths: string[]): string[] {
  const folders = paths.map((path) => path.split('/').slice(0, -1))
  const namesOn = (level: number) => new Set(folders.flatMap((it) => it[level] ?? [])).size
  let level = 0
  while (namesOn(level) === 1) level++
  if (namesOn(level) === 0) level = 0
  return folders.map((it) =>
    (it[level] ?? '')
      .trim()
      .normalize()
      .replace(/^unsure$/i, ''),
  )
}
