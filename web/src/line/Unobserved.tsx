// The times in which parts on a belt may have been missed or counted twice. They stand beside the yield.
import { useApp } from '../app/context.ts'
import { formatDuration } from '../i18n/index.ts'
import { toLocalTime } from '../i18n/time.ts'
import type { StatsReport } from '../wire.gen.ts'
import { PlainTable } from './PlainTable.tsx'

/** Shows the report's latest periods, at most `limit` of them. Without a period it is nothing. */
export function Unobserved({ report, limit }: { report: StatsReport; limit?: number }) {
  const { t } = useApp()
  const text = t.unobserved
  if (!report.unobserved) return null
  const { count, seconds } = report.unobserved
  const periods = report.unobserved.periods.slice(0, limit)
  const length = (milliseconds: number) => formatDuration(Math.max(milliseconds, 1000), t)
  return (
    <section className="line-card line-wide" aria-label={text.title}>
      <h2>{text.title}</h2>
      <p className="line-note">{text.summary(count, length(1000 * seconds))}</p>
      <PlainTable
        titles={[t.statistics.station, text.camera, text.from, text.length, text.cause]}
        rows={periods.map(({ station, camera, from, to, reason, detail }) => [
          station,
          camera,
          toLocalTime(from!).replace('T', ' '),
          length(Date.parse(to!) - Date.parse(from!)),
          <span key={reason} title={detail}>
            {text.reasons[reason] ?? reason}
          </span>,
        ])}
      />
      {periods.length < count && <p className="muted">{text.latest(periods.length)}</p>}
    </section>
  )
}
