import { useApp } from '../app/context.ts'
import {
  barLayout,
  formatLimits,
  formatReading,
  hasLimits,
  isOutside,
  valueName,
} from '../details/values.ts'
import type { ToolValue } from '../wire.gen.ts'
import { VerdictBadge } from './badges.tsx'
import './valueBar.css'

/**
 * A value with its name in words, and a bar with its limits if it has any. label replaces the name.
 * All sizes follow the font size of the parent.
 */
export function ValueBar({ value, label }: { value: ToolValue; label?: string }) {
  const { t } = useApp()
  const name = label ?? valueName(value.name, t)
  const outside = isOutside(value)
  const reading = formatReading(value, t)
  return (
    <div className={outside ? 'value-bar outside' : 'value-bar'} role="group" aria-label={name}>
      <p>
        <span>{name}</span>{' '}
        {outside ? <VerdictBadge verdict="FAIL">{reading}</VerdictBadge> : <bdi>{reading}</bdi>}
      </p>
      {hasLimits(value) && <Scale value={value} />}
    </div>
  )
}

function Scale({ value }: { value: ToolValue }) {
  const { t } = useApp()
  const { min, max } = value
  const { from, to, at } = barLayout(value)
  const verdict = t.verdicts[isOutside(value) ? 'FAIL' : 'PASS']
  return (
    <div className="value-scale" role="img" aria-label={`${verdict} ${formatLimits(value, t)}`}>
      <i style={{ left: `${from}%`, right: `${100 - to}%` }} />
      {value.number !== undefined && <u style={{ left: `${at}%` }} />}
      {min !== undefined && <small style={{ left: `${min === max ? 50 : from}%` }}>{min}</small>}
      {max !== undefined && min !== max && <small style={{ left: `${to}%` }}>{max}</small>}
    </div>
  )
}
