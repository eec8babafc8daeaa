// The node's API for thresholds. Names and meaning: proto/assay/v1/thresholds.proto.
import { fetchJSON } from '../api/http.ts'
import type { ClassRule } from '../wire.ts'
import type { ScoredPart, Thresholds } from './outcome.ts'

interface RecipeRef {
  name: string
  revision: number
  digest: string
}

export interface ListedRecipe {
  ref: RecipeRef
  reportAt: number
  classes: Record<string, ClassRule>
}

export interface Report {
  recipe: RecipeRef
  model: { name: string; version: string; digest: string }
  classes: {
    class: string
    parts: ScoredPart[]
    current: { thresholds: Thresholds }
    proposal: { thresholds: Thresholds } | null
    weakestConfirmed: { result: string; score: number } | null
  }[]
  history: string[]
  parts: number
  notJudged: number
  otherModel: number
  otherSettings: number
}

export interface Saved {
  file: string
  lines: string
  written: string[]
  problems: string[]
  revision: number
}

/** A save waits for other nodes, and until the revision is active. Milliseconds. */
const timeout = 300_000

const url = (recipe: string) => `/v1/recipes/${encodeURIComponent(recipe)}`

export const api = {
  recipes: async () => (await fetchJSON<{ recipes: ListedRecipe[] }>('/v1/recipes')).recipes,
  scores: (recipe: string, name: string, last: string) =>
    fetchJSON<Report>(
      `${url(recipe)}/scores?${new URLSearchParams({ class: name, last })}`,
      undefined,
      timeout,
    ),
  save: (
    report: Report,
    thresholds: Thresholds,
    by: string,
    reason: string,
    acceptMissed: boolean,
  ) =>
    fetchJSON<Saved>(
      `${url(report.recipe.name)}/thresholds`,
      {
        method: 'POST',
        body: JSON.stringify({
          digest: report.recipe.digest,
          modelDigest: report.model.digest,
          class: report.classes[0].class,
          thresholds,
          by,
          reason,
          acceptMissed,
        }),
      },
      timeout,
    ),
}
