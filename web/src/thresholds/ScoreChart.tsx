import { memo, useRef, type KeyboardEvent, type PointerEvent } from 'react'
import {
  moved,
  never,
  plotted,
  rangeOf,
  truths,
  type ScoredPart,
  type Thresholds,
} from './outcome.ts'
import { useText } from './text.ts'

const bins = 100
const percent = (score: number) => `${Math.min(score, 1) * 100}%`

interface Props {
  draft: Thresholds
  lowest: number
  onChange(t: Thresholds): void
}

/** One histogram for each operator decision, on a common score axis, under the two thresholds. */
export function Chart({ parts, now, ...props }: Props & { parts: ScoredPart[]; now: Thresholds }) {
  const { draft } = props,
    x = useText()
  return (
    <div className="score-chart">
      <Lanes parts={parts} />
      <div className="score-axis">
        <i className="unrecorded" style={{ width: percent(props.lowest) }} />
        <i
          className="zone reviewAt"
          style={{ left: percent(draft.reviewAt), right: percent(1 - Math.min(draft.rejectAt, 1)) }}
        />
        <i className="zone rejectAt" style={{ left: percent(draft.rejectAt), right: 0 }} />
        {[now.reviewAt, now.rejectAt].map(
          (at, i) => at !== never && <i key={i} className="was" style={{ left: percent(at) }} />,
        )}
        {[0, 0.2, 0.4, 0.6, 0.8, 1].map((at) => (
          <span key={at} className="score-tick" style={{ left: percent(at) }}>
            {at}
          </span>
        ))}
        <Line which="reviewAt" label={x.reviewAt} {...props} />
        {draft.rejectAt !== never && <Line which="rejectAt" label={x.rejectAt} {...props} />}
      </div>
    </div>
  )
}

const Lanes = memo(({ parts }: { parts: ScoredPart[] }) => {
  const x = useText()
  return truths.map((truth) => {
    const all = parts.filter((p) => p.truth === truth),
      scores = all.map(plotted).filter((s) => s >= 0),
      counts = new Array<number>(bins).fill(0)
    for (const s of scores) counts[Math.min(Math.floor(s * bins + 1e-6), bins - 1)]++
    const top = Math.max(...counts, 4),
      range = scores.length
        ? `${Math.min(...scores).toFixed(3)} – ${Math.max(...scores).toFixed(3)}`
        : ''
    return (
      (all.length > 0 || truth !== 'other_defect') && (
        <div key={truth} className="score-lane" data-truth={truth}>
          <p>
            <b>
              {x.truth[truth]} · {all.length}
            </b>
            <span>{range}</span>
            {all.length > scores.length && <span>{x.noScore(all.length - scores.length)}</span>}
          </p>
          <svg viewBox={`0 0 ${bins} 100`} preserveAspectRatio="none" aria-hidden>
            {counts.map((n, i) => {
              const height = Math.max((88 * n) / top, 6) // a single outlier matters most, so it stays visible
              return (
                n > 0 && (
                  <rect key={i} x={i + 0.08} width={0.84} y={100 - height} height={height}>
                    <title>{`${i / bins} – ${(i + 1) / bins}: ${n}`}</title>
                  </rect>
                )
              )
            })}
          </svg>
        </div>
      )
    )
  })
})

const steps: Record<string, number> = {
  ArrowLeft: -0.01,
  ArrowDown: -0.01,
  ArrowRight: 0.01,
  ArrowUp: 0.01,
  PageDown: -0.1,
  PageUp: 0.1,
  Home: -10,
  End: 10,
}

function Line({
  which,
  label,
  draft,
  lowest,
  onChange,
}: Props & { which: keyof Thresholds; label: string }) {
  const value = draft[which],
    [min, max] = rangeOf(which, draft, lowest),
    grabbed = useRef({ x: 0, value })
  const grab = (e: PointerEvent) => {
    grabbed.current = { x: e.clientX, value }
    e.currentTarget.setPointerCapture(e.pointerId)
  }
  const drag = (e: PointerEvent) => {
    if (!e.currentTarget.hasPointerCapture(e.pointerId)) return
    const by = (e.clientX - grabbed.current.x) / e.currentTarget.parentElement!.clientWidth
    onChange(moved(which, draft, lowest, grabbed.current.value + Math.round(by * bins) / bins))
  }
  const key = (e: KeyboardEvent) => {
    if (!(e.key in steps) || e.altKey || e.ctrlKey || e.metaKey) return
    e.preventDefault()
    onChange(moved(which, draft, lowest, value + steps[e.key] / (e.shiftKey ? 10 : 1)))
  }
  return (
    <div
      role="slider"
      tabIndex={0}
      className={which}
      style={{ left: percent(value) }}
      aria-label={label}
      aria-valuenow={value}
      aria-valuetext={`${value}`}
      aria-valuemin={min}
      aria-valuemax={max}
      onPointerDown={grab}
      onPointerMove={drag}
      onKeyDown={key}
    >
      <span>
        {label}
        <b>{value}</b>
      </span>
    </div>
  )
}
