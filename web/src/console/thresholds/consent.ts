// Compares what an engineer has accepted in the chart with what the gate objects to. Pure functions.
import type { CheckDraftResponse, ScoredPart } from '../../wire.gen.ts'
import type { Entry } from '../collection/images.ts'
import type { Outcome } from './outcome.ts'

const shows = ({ item, part }: Entry, { id, serial, source }: ScoredPart) =>
  source === 'SCORE_SOURCE_LINE'
    ? item.result === id || (!!serial && item.serial === serial)
    : part === id

/** The ids of the collection's images whose defect is missed only after a change of the thresholds. */
export function newlyMissedImages(entries: Entry[], before: Outcome, after: Outcome): string[] {
  const known = new Set([...before.missed, ...before.onlyByOthers])
  const parts = [...after.missed, ...after.onlyByOthers].filter((it) => !known.has(it))
  return entries.filter((entry) => parts.some((it) => shows(entry, it))).map(({ item }) => item.id)
}

/** Whether the gate has checked everything, and objects only to the accepted images. */
export const coversObjections = (accepted: string[], check: CheckDraftResponse) =>
  check.pendingTestSets.length === 0 &&
  check.objections.length > 0 &&
  check.objections.every(
    ({ byRule, items }) =>
      !byRule && items.length > 0 && items.every((id) => accepted.includes(id)),
  )
