// Finds the images that an engineer accepts in the chart. Pure functions.
import type { ScoredPart } from '../../wire.gen.ts'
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
