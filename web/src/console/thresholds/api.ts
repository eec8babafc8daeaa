// The node's API for thresholds. Names and meaning: proto/assay/v1/thresholds.proto.
import { fetchJSON, heldOf } from '../../api/http.ts'
import type {
  GetScoresResponse,
  SaveThresholdsRequest,
  SaveThresholdsResponse,
  Thresholds,
} from '../../wire.gen.ts'

/** A save waits until the revision is active. Milliseconds. */
const timeout = 300_000

const url = (recipe: string) => `/v1/recipes/${encodeURIComponent(recipe)}`

export const api = {
  scores: (recipe: string, name: string, last: string) =>
    fetchJSON<GetScoresResponse>(
      `${url(recipe)}/scores?${new URLSearchParams({ class: name, last })}`,
      undefined,
      timeout,
    ),
  /** `acceptMissed` accepts that confirmed defects pass. It never overrides a release rule. */
  async save(
    report: GetScoresResponse,
    thresholds: Thresholds,
    by: string,
    reason: string,
    acceptMissed: boolean,
  ) {
    const send = (override: boolean) =>
      fetchJSON<SaveThresholdsResponse>(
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
            override,
          } satisfies SaveThresholdsRequest),
        },
        timeout,
      )
    try {
      return await send(false)
    } catch (error) {
      if (acceptMissed && heldOf(error)?.byRule === false) return send(true)
      throw error
    }
  },
}
