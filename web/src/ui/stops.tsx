// How every screen shows that a part is stopped.
import { Ban } from 'lucide-react'
import { useApp } from '../app/context.ts'
import { stopLabel } from '../i18n/index.ts'
import { parseVerdict } from '../state/item.ts'
import { stopOf, type Stop } from '../state/stop.ts'
import type { Result } from '../wire.gen.ts'
import { VerdictBadge } from './badges.tsx'

/** Spread this on the element that shows a part. If the part is stopped, nothing in that element is green. */
export const markStopped = (stop?: Stop) => ({ 'data-stopped': stop ? '' : undefined })

/** Says that a part is stopped, and why. Without a stop it is nothing. */
export function StopLine({ stop }: { stop?: Stop }) {
  const { t } = useApp()
  if (!stop) return null
  return (
    <span className="stop-line">
      <Ban aria-hidden />
      <span>{t.stop.because(stopLabel(stop, t))}</span>
    </span>
  )
}

/** An image's verdict, for a place that has a StopLine too. Only a part that may pass is called "Pass". */
export function ImageBadge({ result }: { result: Result }) {
  const { t } = useApp()
  const verdict = parseVerdict(result.effective?.verdict ?? '')
  const isOnlyGoodImage = verdict === 'PASS' && stopOf(result)
  return <VerdictBadge verdict={verdict}>{isOnlyGoodImage ? t.goodImage : undefined}</VerdictBadge>
}

/** An image's verdict, for a place without room for a StopLine. A stop takes the place of "Pass". */
export function PartBadge({ result }: { result: Result }) {
  const { t } = useApp()
  const verdict = parseVerdict(result.effective?.verdict ?? '')
  const stop = stopOf(result)
  if (!stop || verdict !== 'PASS') return <VerdictBadge verdict={verdict} />
  return (
    <span className="badge fail" title={t.stop.because(stopLabel(stop, t))}>
      <Ban aria-hidden />
      <span>{t.stop.title}</span>
    </span>
  )
}
