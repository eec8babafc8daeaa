import { createContext, useContext } from 'react'
import { parseCell } from '../../../state/cell.ts'
import { parseVerdict } from '../../../state/item.ts'
import type {
  Model,
  Optics,
  RecipeProblem,
  RegionResult,
  TryImageResponse,
} from '../../../wire.gen.ts'
import type { StripImages } from '../../collection/useStripImages.ts'
import type { StripImage } from '../try/api.ts'
import type { Trial } from '../try/TryPanel.tsx'
import type { Edit } from './edits.ts'
import type { Recipe } from './recipe.ts'
import type { ShownTemplate } from './useTemplate.ts'

/** What the forms of the editor share. The text is the only truth: they read its parsed copy, and change the text. */
export interface Editing {
  name: string
  edit: Edit
  recipe: Recipe
  /** False while the text cannot be parsed. The recipe is then empty. */
  isYaml: boolean
  /** The recipe is unfinished or has a problem, so no image is judged. */
  isBlocked: boolean
  /** It differs from what is saved. */
  isDirty: boolean
  readOnly: boolean
  problems: RecipeProblem[]
  /** The models of the recipe that have no version to judge with. */
  missing: string[]
  /** Those that were taught from other crops than they would now see. */
  outdated: string[]
  /** All versions of the plant. */
  models: Model[]
  template: ShownTemplate
  collection: StripImages
  /** The results of the filmstrip's images, by the recipe as it is now. */
  strip: Trial['strip']
  /** Absent while the template is shown. */
  shownImage?: StripImage
  showImage(image: StripImage): void
  /** For the image that is shown, which is the template or a test image. */
  response?: TryImageResponse
  /** The results of the response's regions. */
  tried: RegionResult[]
  /** The image is being judged, and the response is still that for an earlier recipe. */
  isStale: boolean
  /** Of the image that is shown, if it is known to come from a camera. */
  optics?: Optics
  /** Where the image that is shown was taken. See origin.ts. */
  origin: string
  /** Changes with the same source, one after another, are undone together. */
  change(to: (edit: Edit) => Partial<Edit>, source?: string): void
  changeText(to: (yaml: string) => string, source?: string): void
}

export const EditingContext = createContext<Editing | null>(null)

export const useEditing = () => useContext(EditingContext)!

/** The results that belong to a region of the recipe's text. A repeated region has one for each cell. */
export const resultsOf = (results: RegionResult[], region: string) =>
  results.filter(({ name }) => name === region || parseCell(name)?.region === region)

const worstFirst = ['FAIL', 'UNDETERMINED', 'REVIEW', 'PASS']

/** The result that decides a region's verdict. */
export function worstOf(results: RegionResult[], region: string): RegionResult | undefined {
  const rank = ({ verdict }: RegionResult) => worstFirst.indexOf(parseVerdict(verdict))
  return resultsOf(results, region).toSorted((a, b) => rank(a) - rank(b) || b.score - a.score)[0]
}

export const describeProblem = ({ field, problem, remedy }: RecipeProblem, withField = true) =>
  [withField && field, problem.replace(/^prepare recipe .*?: (invalid: )?/, ''), remedy]
    .filter(Boolean)
    .join(': ')
