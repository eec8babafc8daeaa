// The classes of a classifier, and the regions that get them. Pure functions. See ADR 0196.
import type { Box, ClassLabel } from '../../../../../wire.gen.ts'
import { cellsOf } from '../../grid.ts'
import { finderOf, type FoundObject } from '../../objects/rules.ts'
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

/** A class has no key if an earlier class has taken the one for its number. */
export type KeyedClass = SortClass & { key?: string }

const classKeys = '123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ'

/** Gives each class the key for its number, so that no edit of the classes changes a key while a person labels. */
export function withKeys(classes: SortClass[]): KeyedClass[] {
  const keys = classes.map(({ number }) => classKeys[(number - 1) % classKeys.length])
  return classes.map((it, i) => ({ ...it, key: keys.indexOf(keys[i]) === i ? keys[i] : undefined }))
}

/** A region, one cell of a repeated region, or one of the objects for which a region stands. */
export interface SortedRegion {
  name: string
  tool: string
  demand: string
  /** It is absent if the whole image is sorted. */
  crop?: Box
  /** The box of an object is in px of its image, even if parts are located. */
  object?: FoundObject
}

/** Tells apart the regions and objects of one image. */
export const placeOf = ({ name, object }: SortedRegion) =>
  object ? `${name} ${Object.values(object.box)}` : name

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

/** The regions of all classifiers in a view. */
export const sortedShapes = (recipe: Recipe, view: string) =>
  shapesOf(recipe).filter((shape) => {
    const tool = textAt(recipe, [...shape.path, 'tool'])
    const own = textAt(recipe, [...(finderOf(recipe, shape) ?? shape).path, 'view'])
    return valueAt(recipe, listPath(tool)) && ['', view].includes(own)
  })

/**
 * What all classifiers sort in an image of a view. `objects` has that image's objects by the names of the regions that
 * stand for them. Mirrors testset.SortedRegions.
 */
export function sortedRegions(
  recipe: Recipe,
  view: string,
  objects: Record<string, FoundObject[] | undefined> = {},
): SortedRegion[] {
  if (recipe.sort) return [{ name: 'image', tool: '', demand: '' }]
  return sortedShapes(recipe, view).flatMap((shape) => {
    const of = (key: string) => textAt(recipe, [...shape.path, key])
    const region = { name: of('name'), tool: of('tool'), demand: of('demand') }
    if (shape.finder) {
      return (objects[region.name] ?? []).map((object) => ({ ...region, object, crop: object.box }))
    }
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

/** Mirrors testset.SamePlace, which is an intersection over union. */
const samePlace = 0.5

function intersectionOverUnion(a: Box, b: Box): number {
  const area = ({ x1, y1, x2, y2 }: Box) => Math.max(x2 - x1, 0) * Math.max(y2 - y1, 0)
  const shared = area({
    x1: Math.max(a.x1, b.x1),
    y1: Math.max(a.y1, b.y1),
    x2: Math.min(a.x2, b.x2),
    y2: Math.min(a.y2, b.y2),
  })
  return shared / (area(a) + area(b) - shared) || 0
}

/** The one of several things whose crop overlaps a box most, if it lies in the same place. */
export function bestMatch<T extends { crop?: Box | null }>(
  candidates: T[],
  box: Box,
): T | undefined {
  const overlap = ({ crop }: T) => (crop ? intersectionOverUnion(crop, box) : 0)
  return candidates
    .filter((it) => overlap(it) > samePlace)
    .toSorted((a, b) => overlap(b) - overlap(a))
    .at(0)
}

/**
 * The label of a region or an object, found as on the node. A label whose region has gone belongs to the region in its
 * place. An object's label belongs only to the object that it overlaps most, because slanted objects share their boxes.
 */
export function findLabel(labels: ClassLabel[], region: SortedRegion, all: SortedRegion[]) {
  const hasGone = (label: ClassLabel) => !all.some(({ name }) => name === label.region)
  if (region.object) {
    const siblings = all.filter(({ name }) => name === region.name)
    const own = labels
      .filter((it) => it.region === region.name || (it.object && hasGone(it)))
      .filter(({ crop }) => crop && bestMatch(siblings, crop) === region)
    return bestMatch(own, region.object.box)
  }
  const fixed = labels.filter((it) => !it.object)
  return (
    fixed.find((it) => it.region === region.name) ??
    (region.crop && bestMatch(fixed.filter(hasGone), region.crop))
  )
}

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
