import { createContext, useContext } from 'react'
import type { Model, Optics, RecipeProblem, RegionResult } from '../../../wire.gen.ts'
import type { Edit } from './edits.ts'
import type { Recipe } from './recipe.ts'

/** What the forms of the editor share. The text is the only truth: they read its parsed copy, and change the text. */
export interface Editing {
  name: string
  edit: Edit
  recipe: Recipe
  readOnly: boolean
  problems: RecipeProblem[]
  /** The models of the recipe that have no version to judge with. */
  missing: string[]
  /** Those that were taught from other crops than they would now see. */
  outdated: string[]
  /** All versions of the plant. */
  models: Model[]
  /** What the tools give for the test image. Empty while it is being judged. */
  tried: RegionResult[]
  /** Of the test image. A file has no camera. */
  optics?: Optics | null
  /** Changes with the same source, one after another, are undone together. */
  change(to: (edit: Edit) => Partial<Edit>, source?: string): void
  changeText(to: (yaml: string) => string, source?: string): void
}

export const EditingContext = createContext<Editing | null>(null)

export const useEditing = () => useContext(EditingContext)!

/** The number of a name that the test image gives in a region, if any. */
export function useTried(region: string) {
  const values = useEditing().tried.find(({ name }) => name === region)?.values
  return (name: string) => values?.find((value) => value.name === name)?.number
}

export const describeProblem = ({ field, problem, remedy }: RecipeProblem, withField = true) =>
  [withField && field, problem.replace(/^prepare recipe .*?: (invalid: )?/, ''), remedy]
    .filter(Boolean)
    .join(': ')
