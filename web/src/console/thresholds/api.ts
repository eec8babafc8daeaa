// The node's API for thresholds. Names and meaning: proto/assay/v1/thresholds.proto.
import { gateErrorOf } from '../../api/http.ts'
import { call } from '../../api/routes.ts'
import type { GetScoresResponse, Thresholds } from '../../wire.gen.ts'

/** A save waits until the revision is active. Milliseconds. */
const timeout = 300_000

export const api = {
  scores: (recipe: string, name: string, last: string) =>
    call('GET /v1/recipes/{recipe}/scores', {
      path: { recipe },
      query: { class: name, last: Number(last) },
      timeout,
    }),
  /** `acceptMissed` accepts that confirmed defects pass. It never overrides a release rule. */
  async save(
    report: GetScoresResponse,
    thresholds: Thresholds,
    by: string,
    reason: string,
    acceptMissed: boolean,
  ) {
    const send = (override: boolean) =>
      call('POST /v1/recipes/{recipe}/thresholds', {
        path: { recipe: report.recipe.name },
        body: {
          digest: report.recipe.digest,
          modelDigest: report.model.digest,
          class: report.classes[0].class,
          thresholds,
          by,
          reason,
          override,
        },
        timeout,
      })
    try {
      return await send(false)
    } catch (error) {
      if (acceptMissed && gateErrorOf(error)?.byRule === false) return send(true)
      throw error
    }
  },
}
