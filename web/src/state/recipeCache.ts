// Fetches each recipe revision once, on first use. Revisions never change, so the order of responses does not matter.
import type { ApiClient, ReviewRecipe } from '../api/client.ts'
import { RefusedError } from '../api/http.ts'
import type { CalledDefect, ReviewItem } from './item.ts'

const emptyRecipe: ReviewRecipe = {
  references: [],
  classes: {},
  sort: [],
  pxPerMm: {},
  noun: {},
  tools: {},
  regions: [],
}
const retryDelay = 3000 // milliseconds

export class RecipeCache {
  private readonly recipes = new Map<string, ReviewRecipe | undefined>()

  constructor(
    private readonly api: ApiClient,
    private readonly onChange: () => void,
  ) {}

  /**
   * The recipe that judged an item: undefined while it is loading, and an empty one if the node has none.
   * With a defect, it is the revision that called the defect, which is a later one if a containment called it.
   */
  get({ result: { judgements } }: ReviewItem, defect?: CalledDefect): ReviewRecipe | undefined {
    const candidates = defect ? [judgements[defect.refs[0].judgement]] : judgements
    const ref = candidates.find((j) => j.recipe?.name)?.recipe
    if (!ref) return emptyRecipe

    const key = `${ref.name}/${ref.revision}`
    if (!this.recipes.has(key)) void this.load(key, ref.name, ref.revision)
    return this.recipes.get(key)
  }

  private async load(key: string, name: string, revision: number): Promise<void> {
    this.recipes.set(key, undefined)
    try {
      this.recipes.set(key, await this.api.getRecipe(name, revision))
    } catch (error) {
      if (error instanceof RefusedError) {
        this.recipes.set(key, emptyRecipe)
      } else {
        await new Promise((resolve) => setTimeout(resolve, retryDelay))
        this.recipes.delete(key)
      }
    }
    this.onChange()
  }
}
