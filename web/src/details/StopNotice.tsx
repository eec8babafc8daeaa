import { useApp } from '../app/context.ts'
import { describeProblem } from '../problems/sentence.ts'
import type { ReviewItem } from '../state/item.ts'
import { stopOf, withoutOrigin } from '../state/stop.ts'
import { StopLine } from '../ui/stops.tsx'

/**
 * Says first that the open image's part is stopped. An image that did not pass is itself the reason, which the panel
 * goes on to explain, so only a good image gets the remedy too.
 */
export function StopNotice({ item }: { item: ReviewItem }) {
  const { language } = useApp()
  const stop = stopOf(item.result)
  if (!stop) return null
  return (
    <div className="stop-notice">
      <StopLine stop={stop} />
      {item.verdict === 'PASS' && <p>{describeProblem(withoutOrigin(stop), language)}</p>}
    </div>
  )
}
