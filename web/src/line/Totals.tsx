import { href, type Params } from '../app/route.ts'
import type { Figures, LineData } from './api.ts'
import { allParts, count, images, percent, undecided } from './format.ts'
import { useText } from './text.ts'

interface Total {
  title: string
  detail: string
  /** Selects its images. Without one it leads to the queue. */
  filter?: Params
  of(f: Figures): number | null
  /** It is a share, and better when it moves this way. Counts of a running and a whole shift do not compare. */
  better?: 1 | -1
}

/** This period beside the one before. */
export function Totals({ data }: { data: LineData }) {
  const l = useText(),
    now = data.samples.total,
    notPassed = { verdict: 'FAIL,REVIEW,UNDETERMINED' }
  const retested = now.parts.retested ? l.retested(count(now.parts.retested)) : ''
  const totals: Total[] = [
    {
      title: l.parts,
      of: allParts,
      detail: l.failedParts(count(now.parts.fail)) + retested,
      filter: {},
    },
    {
      title: l.firstPass,
      of: (f) => f.firstPassYield,
      better: 1,
      detail: l.ofFirstRuns(count(now.parts.firstRuns)),
      filter: {},
    },
    {
      title: l.afterReview,
      of: (f) => f.yieldAfterReview,
      better: 1,
      detail: l.notGood,
      filter: notPassed,
    },
    { title: l.waiting, of: (f) => data.waiting[f === now ? 0 : 1], detail: l.waitingFrames },
    {
      title: l.undecidedParts,
      of: undecided,
      detail: l.neither,
      filter: { verdict: 'REVIEW,UNDETERMINED' },
    },
    {
      title: l.falseCallShare,
      of: (f) => f.falseCallShare,
      better: -1,
      detail: l.ofDecided(count(now.defects.real + now.defects.falseCalls)),
      filter: { decision: 'false_call' },
    },
    {
      title: l.missedDefects,
      of: (f) => f.defects.missed,
      detail: l.escaped(count(now.parts.escaped)),
      filter: { decision: 'escape' },
    },
    {
      title: l.late,
      of: (f) => f.answers?.late ?? null,
      detail: l.ofFrames(count(now.answers?.count ?? 0)),
      filter: notPassed,
    },
  ]
  return (
    <div className="ln-card ln-totals">
      {totals.map(({ title, of, better, detail, filter }) => {
        const value = of(now),
          before = of(data.previous.total),
          write = (n: number | null) => (better || n === null ? percent(n) : count(n))
        const points =
          better && value !== null && before !== null ? Math.round(1000 * (value - before)) / 10 : 0
        return (
          <a key={title} href={filter ? images(data, filter) : href('queue', data.filter)}>
            <p>{title}</p>
            <p>
              <b>{write(value)}</b>
              {points !== 0 && (
                <small className={points * better! > 0 ? 'v pass' : 'v fail'}>
                  {(points > 0 ? '+' : '−') + Math.abs(points).toFixed(1)}
                </small>
              )}
            </p>
            <p>{detail}</p>
            <p>{`${l.previous[data.period]} ${write(before)}`}</p>
          </a>
        )
      })}
    </div>
  )
}
