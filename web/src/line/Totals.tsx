import { useApp } from '../app/context.ts'
import { href, type Params } from '../app/route.ts'
import type { LineData } from './api.ts'
import { formatCount, formatPercent, imagesLink, partCount, undecided } from './format.ts'
import type { StatsFigures } from '../wire.gen.ts'

interface Total {
  title: string
  detail: string
  /** Selects its images. Without one it leads to the queue. */
  filter?: Params
  value(figures: StatsFigures): number | null
  /** It is a share, and better when it moves this way. Counts of a running and a whole shift do not compare. */
  better?: 1 | -1
}

/** This period beside the one before. First-pass yield is the main figure. */
export function Totals({ data }: { data: LineData }) {
  const { t } = useApp()
  const now = data.samples.total
  const notPassed = { verdict: 'FAIL,REVIEW,UNDETERMINED' }
  const retested = now.parts.retested ? t.statistics.retested(formatCount(now.parts.retested)) : ''
  const totals: Total[] = [
    {
      title: t.statistics.firstPass,
      value: (figures) => figures.firstPassYield,
      better: 1,
      detail: t.statistics.ofFirstRuns(formatCount(now.parts.firstRuns)),
      filter: {},
    },
    {
      title: t.statistics.parts,
      value: partCount,
      detail: t.statistics.failedParts(formatCount(now.parts.fail)) + retested,
      filter: {},
    },
    {
      title: t.statistics.afterReview,
      value: (figures) => figures.yieldAfterReview,
      better: 1,
      detail: t.statistics.afterReviewHint,
      filter: notPassed,
    },
    {
      title: t.statistics.waiting,
      value: (figures) => data.waiting[figures === now ? 0 : 1],
      detail: t.statistics.waitingFrames,
    },
    {
      title: t.statistics.undecidedParts,
      value: undecided,
      detail: t.statistics.undecidedHint,
      filter: { verdict: 'REVIEW,UNDETERMINED' },
    },
    {
      title: t.statistics.falseCallShare,
      value: (figures) => figures.falseCallShare,
      better: -1,
      detail: t.statistics.ofDecided(formatCount(now.defects.real + now.defects.falseCalls)),
      filter: { decision: 'false_call' },
    },
    {
      title: t.statistics.missedDefects,
      value: (figures) => figures.defects.missed,
      detail: t.statistics.escaped(formatCount(now.parts.escaped)),
      filter: { decision: 'escape' },
    },
    {
      title: t.statistics.late,
      value: (figures) => figures.answers?.late ?? null,
      detail: t.statistics.ofFrames(formatCount(now.answers?.count ?? 0)),
      filter: notPassed,
    },
  ]
  return (
    <div className="line-card line-totals">
      {totals.map(({ title, value: valueOf, better, detail, filter }) => {
        const value = valueOf(now)
        const before = valueOf(data.previous.total)
        const format = (n: number | null) =>
          better || n === null ? formatPercent(n) : formatCount(n)
        const points =
          better && value !== null && before !== null ? Math.round(1000 * (value - before)) / 10 : 0
        return (
          <a key={title} href={filter ? imagesLink(data, filter) : href('queue', data.filter)}>
            <p>{title}</p>
            <p>
              <b>{format(value)}</b>
              {points !== 0 && (
                <small className={points * better! > 0 ? 'badge pass' : 'badge fail'}>
                  {t.statistics.points((points > 0 ? '+' : '−') + Math.abs(points).toFixed(1))}
                </small>
              )}
            </p>
            <p>{detail}</p>
            <p>{t.statistics.before(t.statistics.previous[data.period], format(before))}</p>
          </a>
        )
      })}
    </div>
  )
}
