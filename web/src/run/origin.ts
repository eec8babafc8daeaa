// The image behind a stop that comes from another station.
import { call } from '../api/routes.ts'
import type { LastPart, Result } from '../wire.gen.ts'

/** The causes are sorted by their verdict, so the finding is among the first ones. */
const maxCauses = 3

/**
 * Loads the image whose finding stops the last part. Undefined if no finding of another station stops the part, or if
 * the user has no access to that station's line.
 */
export async function loadOrigin(last?: LastPart): Promise<Result | undefined> {
  const origin = last?.refusal?.params.origin_station
  if (!origin || !last.frame || last.problem?.code !== 'VERDICT') return
  const request = { path: { id: last.frame.id }, query: { details: true } }
  const { part } = await call('GET /v1/parts/{id}', request)
  for (const { resultId } of part.details?.causes.slice(0, maxCauses) ?? []) {
    const { result } = await call('GET /v1/results/{id}', { path: { id: resultId } })
    if (`${result.key.line}/${result.key.station}` === origin) return result
  }
}
