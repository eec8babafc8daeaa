// A result as it stands after review, for the screens that show what became of a part. Pure functions.
import type { RegionResult } from '../wire.gen.ts'
import { regionResults, summarizeDecisions, type ReviewItem } from './item.ts'

/** The defects that no operator has cleared, and the regions. Both have the classes that operators have given. */
export function asDecided(item: ReviewItem) {
  const decisions = summarizeDecisions(item, []).defects
  const called = item.defects.map((defect, i) => ({
    ...defect,
    class: (defect.classEvidence && decisions[i]?.class) || defect.class,
    isCleared: item.verdict === 'PASS' || decisions[i]?.kind === 'false_call',
    given: defect.classEvidence && !defect.object ? decisions[i]?.class : undefined,
  }))
  const regions = regionResults(item.result).map((region): RegionResult => {
    // A recipe that sorts the whole image has one region, which its defects do not name.
    const given = called.find((it) => it.given && (!it.tool || it.region === region.name))?.given
    return {
      ...region,
      verdict: item.verdict === 'PASS' ? 'VERDICT_PASS' : region.verdict,
      values: region.values.map((it) =>
        given && it.name === 'class' ? { ...it, text: given } : it,
      ),
    }
  })
  return { defects: called.filter((it) => !it.isCleared), regions }
}
