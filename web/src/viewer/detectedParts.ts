// The boxes in which a detector has found parts. They are no defects, so nothing else draws them.
import type { Judgement } from '../wire.gen.ts'

/** Mirror inspection.FoundScore and inspection.DoubtfulScore. */
export const foundScore = 0.5
export const doubtfulScore = 0.33

/** The parts that were counted, and those of the regions `finders`. A doubtful part has the verdict REVIEW. */
export function detectedParts({ defects, regions }: Judgement, finders: string[] = []) {
  const isCounted = (region: string, name: string) =>
    regions.some(
      (it) =>
        (!region || it.name === region) &&
        it.values.some((v) => [`objects_${name}`, 'total_objects'].includes(v.name)),
    )
  return defects
    .filter((it) => it.box && !it.called && it.score >= doubtfulScore)
    .filter((it) => finders.includes(it.region) || isCounted(it.region, it.class))
    .map((it) => ({ box: it.box!, verdict: it.score < foundScore ? 'REVIEW' : 'PASS' }))
}
