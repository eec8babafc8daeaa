import { useApp } from '../app/context.ts'
import { href, type Params } from '../app/route.ts'
import { stoppedReason } from './api.ts'
import {
  formatCount,
  formatPercent,
  formatStopped,
  goodStopped,
  imagesLink,
  partCount,
  undecided,
} from './format.ts'
import type { Recipe, StatsFigures } from '../wire.gen.ts'

interface Total {
  title: string
  value(figures: StatsFigures): string
  details: (string | false)[]
  link: string
  /** The change in percentage points. Counts have none, because a running shift is shorter than the one before. */
  points?: number
  isAlarming?: boolean
}

interface Props {
  figures: StatsFigures
  filter: Params
  /** The products that the figures count. */
  recipes: Recipe[]
  previous?: { title: string; figures: StatsFigures }
}

const badPassed = ({ parts }: StatsFigures) => parts.escaped + parts.freedBad

/** The five figures of a period or a lot. All of them count parts, and none counts defects. */
export function Totals({ figures, filter, recipes, previous }: Props) {
  const { statistics: text, losses } = useApp().t
  const { parts, firstPassYield } = figures
  const yieldBefore = previous?.figures.firstPassYield ?? null
  const totals: Total[] = [
    {
      title: text.firstPass,
      value: (it) => formatPercent(it.firstPassYield),
      details: [text.passedAtOnce(formatCount(parts.firstPass), formatCount(parts.firstRuns))],
      link: imagesLink({ filter }),
      points:
        firstPassYield === null || yieldBefore === null
          ? 0
          : Math.round(1000 * (firstPassYield - yieldBefore)) / 10,
    },
    {
      title: losses.kinds[stoppedReason]!,
      value: formatStopped,
      details: [figures.stopped === undefined ? text.tooManyToCount : text.byInterlock],
      link: href('line', { ...filter, reason: stoppedReason }),
      isAlarming: !!figures.stopped,
    },
    {
      title: text.parts,
      value: (it) => formatCount(partCount(it)),
      details: [
        text.failedParts(formatCount(parts.fail)),
        undecided(figures) > 0 && text.undecidedParts(formatCount(undecided(figures))),
        parts.retested > 0 && text.retested(formatCount(parts.retested)),
        recipes.some(({ regions }) => regions.some(({ each }) => each)) && text.imageIsOnePart,
      ],
      link: imagesLink({ filter }),
    },
    {
      title: losses.kinds.good_stopped!,
      value: (it) => formatCount(goodStopped(it)),
      details: [
        text.foundByPeople,
        goodStopped(figures) > 0 &&
          text.before(text.afterReview, formatPercent(figures.yieldAfterReview)),
      ],
      link: href('line', { ...filter, reason: 'good_stopped' }),
    },
    {
      title: losses.kinds.bad_passed!,
      value: (it) => formatCount(badPassed(it)),
      details: [
        text.foundByPeople,
        parts.freedBad > 0 && text.freedBad(formatCount(parts.freedBad)),
      ],
      link: href('line', { ...filter, reason: 'bad_passed' }),
      isAlarming: badPassed(figures) > 0,
    },
  ]
  return (
    <div className="line-card line-totals">
      {totals.map(({ title, value, details, link, points = 0, isAlarming }) => (
        <a key={title} href={link}>
          <p>{title}</p>
          <p>
            <b className={isAlarming ? 'line-poor' : ''}>{value(figures)}</b>
            {points !== 0 && (
              <small className={points > 0 ? 'badge pass' : 'badge fail'}>
                {text.points((points > 0 ? '+' : '−') + Math.abs(points).toFixed(1))}
              </small>
            )}
          </p>
          {details.map((detail) => detail && <p key={detail}>{detail}</p>)}
          {previous && partCount(previous.figures) > 0 && (
            <p className="line-previous">{text.before(previous.title, value(previous.figures))}</p>
          )}
        </a>
      ))}
    </div>
  )
}
