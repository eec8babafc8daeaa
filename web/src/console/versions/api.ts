// What the tabs of a product's page share: the recipe, its links, and requests that change it.
import { longCall } from '../../api/routes.ts'
import { href, type Params } from '../../app/route.ts'
import type { Changed } from '../../problems/Warnings.tsx'
import type {
  Draft,
  Identity,
  ModelRef,
  Objection,
  Recipe,
  Release,
  Revision,
  SaveDraftRequest,
} from '../../wire.gen.ts'

/** Who uses the page. */
export interface User {
  identity: Identity
  /** The name that a change is recorded under. */
  by: string
  /** May change recipes, models and test sets, and start replays. */
  canChange: boolean
  /** A report covers all lines, so a credential that is limited to lines gets none. */
  seesReports: boolean
}

export interface RecipeHistory {
  name: string
  /** Absent if it is retired, or only a draft has it. */
  active?: Recipe
  /** The latest first. */
  revisions: Revision[]
  /** The latest first, also closed ones. */
  drafts: Draft[]
  /** The latest first. Only a product's own page reads them. */
  releases?: Release[]
}

/** What each tab gets. */
export interface TabProps {
  recipe: RecipeHistory
  user: User
  params: Params
  /** Reads the recipes and their drafts again, and shows the warning of a change. */
  reload(change?: Change): void
}

/** The response to a change. Its warning names the nodes that have not got it. */
export type Change = { revision?: Changed | null }

/** The four tabs of a product's page. A link opens a tab by its first name, and a card within the tab by a further name. */
export const sections = {
  checks: ['checks'],
  images: ['images', 'tests', 'thresholds'],
  run: ['run'],
  versions: ['revisions', 'models', 'replays', 'containment'],
} as const
export type Section = keyof typeof sections
export type Tab = (typeof sections)[Section][number]

export const linkTo = (recipe: string, tab: Tab = 'checks', params: Params = {}) =>
  href(`products/${encodeURIComponent(recipe)}${tab === 'checks' ? '' : `/${tab}`}`, params)

export function go(link: string): void {
  location.hash = link
}

export const saveDraft = async (body: SaveDraftRequest) =>
  (await longCall('POST /v1/drafts', { body })).draft

/** Good parts would not pass, so there is nothing to consent to. */
export const cannotBeOverridden = ({ cause }: Objection) =>
  cause === 'OBJECTION_CAUSE_OTHER_PREPROCESSING' || cause === 'OBJECTION_CAUSE_OUTDATED_TOOL'

export const isRetirement = (revision?: Revision) => revision?.digest === 'retired'

export const isOpen = (draft: Draft) => draft.state === 'DRAFT_STATE_OPEN'

/** The number of a draft, or its id if the draft is too old to be listed. */
export const draftNumber = ({ drafts }: RecipeHistory, id: string) =>
  drafts.find((it) => it.id === id)?.number || id

/** Each version as NAME@VERSION. The reference of a recipe with tools joins several. */
export function modelLabels(ref?: ModelRef | null): string[] {
  const versions = ref?.version.split('+') ?? []
  return ref?.name ? ref.name.split('+').map((name, i) => `${name}@${versions[i]}`) : []
}

/** The models as the recipe writes them: NAME follows the active version, NAME@VERSION does not. */
export function selectorsOf(recipe?: Recipe): string[] {
  const all = recipe ? [recipe, ...Object.values(recipe.tools)] : []
  return [...new Set(all.map((it) => it.modelSelector).filter(Boolean))].sort()
}

/** The recipes by name. A draft that activates a model belongs to each recipe that follows the model. */
export function historiesOf(
  recipes: Recipe[],
  revisions: Revision[],
  drafts: Draft[],
): RecipeHistory[] {
  const names = new Set([
    ...recipes.map((recipe) => recipe.ref.name),
    ...revisions.map((revision) => revision.name),
    ...drafts.filter(isOpen).flatMap((draft) => draft.recipes.map((recipe) => recipe.name)),
  ])
  return [...names].sort().map((name) => {
    const active = recipes.find((it) => it.ref.name === name)
    const concerns = (draft: Draft) =>
      draft.recipes.some((it) => it.name === name) ||
      draft.models.some((model) => selectorsOf(active).includes(model.name))
    return {
      name,
      active,
      revisions: revisions.filter((it) => it.name === name).sort((a, b) => b.number - a.number),
      drafts: drafts.filter(concerns),
    }
  })
}

/** Where the node serves an image as JPEG, whatever its format. The path is that of the original. */
export const viewURL = (imagePath: string) => `${imagePath.replace(/\/image$/, '')}/view`

export const baseName = (file: string) => file.slice(file.lastIndexOf('/') + 1)
