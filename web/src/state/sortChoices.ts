// The classes that a person can give to a classifier's region, and their keys. Pure functions.
import { digitKeys, passingClassKeys } from '../keyboard/commands.ts'
import type { Recipe, SortClass } from '../wire.gen.ts'
import type { CalledDefect } from './item.ts'

/** Mirrors inspection.ClassNone. */
export const noClass = 'no_class'

/** A class has no key if all keys of its kind are taken. */
export type Keyed<T> = T & { passes: boolean; key?: string }

/**
 * Gives each class its key in review: a letter if it passes in a region that demands `demand`,
 * and a digit if it fails there. See ADR 0143. Mirrors inspection.ClassifierRules.MayPass.
 */
export function withKeys<T extends { name: string; pass?: boolean }>(classes: T[], demand = '') {
  const letters = [...passingClassKeys]
  const digits = [...digitKeys]
  return classes.map((it): Keyed<T> => {
    const passes = demand ? it.name === demand : Boolean(it.pass)
    return { ...it, passes, key: (passes ? letters : digits).shift() }
  })
}

/** Undefined unless a classifier has called the defect. */
export function sortChoices(
  recipe: Pick<Recipe, 'sort' | 'tools' | 'regions'> | undefined,
  defect: CalledDefect | undefined,
): Keyed<SortClass>[] | undefined {
  if (!defect?.classEvidence) return
  const classes = (defect.tool ? recipe?.tools[defect.tool]?.sort : recipe?.sort) ?? []
  return withKeys(classes, recipe?.regions.find((it) => it.name === defect.region)?.demand)
}
