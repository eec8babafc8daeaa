// Whether a lot may ship, and what stands in the way.
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import { formatDateTime } from '../i18n/index.ts'
import { stopOf } from '../state/stop.ts'
import { VerdictBadge } from '../ui/badges.tsx'
import { StopLine } from '../ui/stops.tsx'
import type { Lot, Result } from '../wire.gen.ts'
import { stoppedReason } from './api.ts'
import { PlainTable } from './PlainTable.tsx'

interface Props {
  lot: Lot & { filter: { line: string; lot: string }; stoppedFrames: Result[] }
  /** The last refresh has failed, so a part may have been stopped since. */
  isStale: boolean
}

export function Shipping({ lot, isStale }: Props) {
  const { t } = useApp()
  const text = t.lotReport
  const { mayShip, stoppedParts, unknownParts, unobservedPeriods, stoppedFrames } = lot
  const ifClear = isStale ? 'UNDETERMINED' : 'PASS'
  const verdict = mayShip ? ifClear : 'FAIL'
  return (
    <section className="line-card line-shipping" aria-label={text.shipping}>
      <h2>
        <VerdictBadge verdict={verdict}>{text.mayShip[verdict]}</VerdictBadge>
      </h2>
      {verdict === 'PASS' && <p>{text.nothingAgainst}</p>}
      {unknownParts > 0 && <p>{text.unknownParts(unknownParts)}</p>}
      {unobservedPeriods > 0 && <p>{text.unobservedPeriods(unobservedPeriods)}</p>}
      {stoppedParts > 0 && <p>{text.stoppedParts(stoppedParts)}</p>}
      <PlainTable
        titles={[text.serial, t.station, text.time, t.interlock]}
        rows={stoppedFrames.map((result) => [
          <a key="serial" href={href('results', { serial: result.frame?.serial, id: result.id })}>
            {result.frame?.serial || t.noSerial}
          </a>,
          result.key.station,
          formatDateTime(result.received!),
          <StopLine key="stop" stop={stopOf(result)} />,
        ])}
      />
      {stoppedFrames.length < stoppedParts && (
        <p className="muted">
          <span>{text.shown(stoppedFrames.length)}</span>{' '}
          <a href={href('line', { ...lot.filter, reason: stoppedReason })}>{text.allStopped}</a>
        </p>
      )}
    </section>
  )
}
