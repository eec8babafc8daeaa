// The node's API for thresholds. Names and meaning: proto/assay/v1/thresholds.proto.
import { gateErrorOf } from '../../api/http.ts'
import { longCall } from '../../api/routes.ts'
import type { GetScoresResponse, SaveThresholdsRequest, Thresholds } from '../../wire.gen.ts'

/** The scores of the active version, or of a draft. */
export type Report = GetScoresResponse & { draft?: string }

export async function readScores(recipe: string, last: string, draft?: string): Promise<Report> {
  const query = { draft, last: Number(last) }
  return {
    ...(await longCall('GET /v1/collections/{recipe}/scores', { path: { recipe }, query })),
    draft,
  }
}

type Waiver = Pick<SaveThresholdsRequest, 'override' | 'accept'>

type Change = Pick<SaveThresholdsRequest, 'class' | 'by' | 'reason' | 'dryRun'> &
  Waiver & { thresholds: Thresholds }

/** For the report of a draft, this gives a new draft and releases nothing. */
export const saveThresholds = (
  { recipe, model, draft }: Report,
  change: Change,
  signal?: AbortSignal,
) =>
  longCall('POST /v1/recipes/{recipe}/thresholds', {
    path: { recipe: recipe.name },
    body: { digest: recipe.digest, modelDigest: model.digest, draft, ...change },
    signal,
  })

/** What an engineer has accepted: that the defects in the images with these ids pass, or that any confirmed defect may. */
export type Consent = string[] | 'any'

/** Releases a change with the engineer's consent. It never overrides a release rule. */
export async function releaseWith<T>(consent: Consent, release: (waiver: Waiver) => Promise<T>) {
  if (consent !== 'any') return release({ accept: consent })
  try {
    return await release({})
  } catch (error) {
    if (gateErrorOf(error)?.byRule !== false) throw error
    return release({ override: true })
  }
}
