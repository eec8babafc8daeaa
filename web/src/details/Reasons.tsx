// Why a frame did not pass, in the same words wherever the frame is shown.
import { useApp } from '../app/context.ts'
import { ProblemText } from '../problems/ProblemText.tsx'
import type { Problem } from '../problems/sentence.ts'
import { foundByContainment, type CalledDefect, type ReviewItem } from '../state/item.ts'
import { describeDefect, inRegion } from './explanation.ts'

/** The sentence for a cause, after the name of its region. */
export function CauseText({ cause, withoutLink }: { cause: Problem; withoutLink?: boolean }) {
  const { t } = useApp()
  return (
    <>
      <span>{inRegion(cause.params?.region, '', t)}</span>
      <ProblemText problem={cause} withoutLink={withoutLink} />
    </>
  )
}

/** Returns a function that describes a defect by the labels and thresholds of the revision that judged it. */
export function useDefectText() {
  const { t, store, classLabel } = useApp()
  return (item: ReviewItem, defect: CalledDefect) => {
    const hasRule = defect.hasScore && !foundByContainment(item, defect)
    const rule = hasRule ? store.ruleOf(item, defect) : undefined
    const threshold = defect.verdict === 'FAIL' ? rule?.rejectAt : rule?.reviewAt
    // A classifier's defect may be called below its threshold, because the good classes score too low.
    const reached = threshold && Math.fround(defect.score) >= Math.fround(threshold) ? threshold : 0
    return describeDefect(defect, t, (name) => classLabel(item, name, defect.tool), reached)
  }
}
