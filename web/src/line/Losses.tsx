// Why the first-pass yield lacks parts. The reasons mirror stats.Loss.
import type { ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import { causeLabel } from '../details/explanation.ts'
import type { Recipe } from '../wire.gen.ts'
import type { LineData } from './api.ts'
import { formatCount, formatPercent, lostCount } from './format.ts'
import { useClassLabel } from './useClassLabel.ts'
import './losses.css'

/** Returns a function that names a reason. A reason that only a newer node knows keeps its code. */
export function useLossLabel(recipes: Recipe[]) {
  const { t } = useApp()
  const classLabel = useClassLabel(recipes)
  return (reason: string) => {
    const [kind] = reason.split(':')
    const name = reason.slice(kind.length + 1)
    if (kind === 'value' || kind === 'defect') return classLabel(name)
    if (kind === 'not_judged') return t.losses.notJudged(causeLabel({ code: name }, t))
    if (kind === 'missing_view') return t.losses.missingView(name)
    return Object.hasOwn(t.losses.kinds, kind) ? t.losses.kinds[kind] : reason
  }
}

const isFaultOfPart = (reason: string) => /^(value:|defect:|judged_bad)/.test(reason)

interface Props {
  data: Pick<LineData, 'losses' | 'recipes' | 'filter'>
  /** Notes that stand below the reasons. */
  children?: ReactNode
}

export function Losses({ data, children }: Props) {
  const { t } = useApp()
  const label = useLossLabel(data.recipes)
  const { groups, total } = data.losses
  const { firstRuns } = total.parts
  return (
    <section className="line-card line-losses" aria-label={t.losses.title}>
      <div className="line-row">
        <h2>{t.losses.title}</h2>
        <span>{t.losses.total(formatCount(lostCount(total)), formatCount(firstRuns))}</span>
      </div>
      {groups.length > 0 && (
        <ol>
          {groups.map(({ reason = '', lost = 0 }) => (
            <li key={reason}>
              <a href={href('line', { ...data.filter, reason })}>
                <span>{label(reason)}</span>
                <i
                  className={isFaultOfPart(reason) ? 'line-real' : 'line-missed'}
                  style={{ width: `${(100 * lost) / groups[0].lost!}%` }}
                />
                <b>{formatCount(lost)}</b>
                <span className="muted">{formatPercent(lost / firstRuns)}</span>
              </a>
            </li>
          ))}
        </ol>
      )}
      {children}
    </section>
  )
}
