// Whether a part is stopped. The node's interlock decides that, so the page has no rule of its own.
import type { Problem } from '../problems/sentence.ts'
import type { Part, Result } from '../wire.gen.ts'

/** Why the interlock refuses a part at its station. */
export type Stop = Problem

/** The stop of a run, or of the part that a result shows. Undefined if the part is not stopped. */
export const stopOf = ({ stopped, refusal }: Result | Part): Stop | undefined =>
  stopped ? { ...refusal?.problem, text: refusal?.detail } : undefined

/** For a sentence that follows the stop's label, which has named the other station already. */
export function withoutOrigin(stop: Stop): Stop {
  const { origin_station: _, ...params } = stop.params ?? {}
  return { ...stop, params }
}
