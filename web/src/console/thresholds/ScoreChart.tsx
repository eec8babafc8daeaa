import { memo, useEffect, useRef, useState, type KeyboardEvent, type PointerEvent } from 'react'
import { shortName } from '../../api/enums.ts'
import { PartImages } from '../collection/PartImages.tsx'
import { texts } from './i18n/index.ts'
import { allowedRange, moveThreshold, neverReject, plottedScore, truths } from './outcome.ts'
import type { ScoredPart, Thresholds } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'

const bins = 100
const percent = (score: number) => `${Math.min(score, 1) * 100}%`

/** The parts of one bar. */
interface Bar {
  label: string
  parts: ScoredPart[]
}

interface Props {
  draft: Thresholds
  reportAt: number
  onChange(t: Thresholds): void
}

/** One histogram for each label, on a common score axis, under the two thresholds. */
export function ScoreChart({
  parts,
  current,
  ...props
}: Props & { parts: ScoredPart[]; current: Thresholds }) {
  const { draft } = props
  const text = useTexts(texts)
  const [bar, setBar] = useState<Bar>()
  useEffect(() => setBar(undefined), [text]) // the bar's label is in the former language
  const shown = bar && parts.includes(bar.parts[0]) ? bar : undefined // newer scores have other bars
  return (
    <>
      <div className="score-chart">
        <Histograms parts={parts} chosen={shown?.label} onChosen={setBar} />
        <div className="score-axis">
          <i
            className="zone reviewAt"
            style={{
              left: percent(draft.reviewAt),
              right: percent(1 - Math.min(draft.rejectAt, 1)),
            }}
          />
          <i className="zone rejectAt" style={{ left: percent(draft.rejectAt), right: 0 }} />
          {[current.reviewAt, current.rejectAt].map(
            (at, i) =>
              at !== neverReject && (
                <i key={i} className="current-threshold" style={{ left: percent(at) }} />
              ),
          )}
          {[0, 0.2, 0.4, 0.6, 0.8, 1].map((at) => (
            <span key={at} className="score-tick" style={{ left: percent(at) }}>
              {at}
            </span>
          ))}
          <ThresholdSlider threshold="reviewAt" label={text.reviewAt} {...props} />
          {draft.rejectAt !== neverReject && (
            <ThresholdSlider threshold="rejectAt" label={text.rejectAt} {...props} />
          )}
        </div>
      </div>
      {shown && (
        <>
          <b>{shown.label}</b>
          <PartImages key={shown.label} {...shown} />
        </>
      )}
    </>
  )
}

interface HistogramProps {
  parts: ScoredPart[]
  /** The label of the bar whose images are shown. */
  chosen?: string
  onChosen(bar?: Bar): void
}

const Histograms = memo(({ parts, chosen, onChosen }: HistogramProps) => {
  const text = useTexts(texts)
  return truths.map((truth) => {
    const all = parts.filter((part) => shortName(part.truth, 'TRUTH_') === truth)
    const scores = all.map(plottedScore).filter((score) => score >= 0)
    const bars = Array.from({ length: bins }, (): ScoredPart[] => [])
    for (const part of all) {
      const score = plottedScore(part)
      if (score >= 0) bars[Math.min(Math.floor(score * bins + 1e-6), bins - 1)].push(part)
    }
    const top = Math.max(...bars.map(({ length }) => length), 4)
    const range = scores.length
      ? `${Math.min(...scores).toFixed(3)} – ${Math.max(...scores).toFixed(3)}`
      : ''
    return (
      (all.length > 0 || truth === 'good' || truth === 'defective') && (
        <div key={truth} className="score-lane" data-truth={truth}>
          <p>
            <b>
              {text.truth[truth]} · {all.length}
            </b>
            <span>{range}</span>
            {all.length > scores.length && <span>{text.noScore(all.length - scores.length)}</span>}
          </p>
          <svg viewBox={`0 0 ${bins} 100`} preserveAspectRatio="none">
            {bars.map((inBar, i) => {
              if (inBar.length === 0) return null
              const height = Math.max((88 * inBar.length) / top, 6) // a single outlier matters most, so it stays visible
              const label = text.bar(
                text.truth[truth],
                (i / bins).toFixed(2),
                ((i + 1) / bins).toFixed(2),
                inBar.length,
              )
              const toggle = () => onChosen(label === chosen ? undefined : { label, parts: inBar })
              return (
                <g
                  key={i}
                  role="button"
                  tabIndex={0}
                  aria-label={label}
                  aria-pressed={label === chosen}
                  onClick={toggle}
                  onKeyDown={({ key }) => key === 'Enter' && toggle()}
                >
                  <title>{label}</title>
                  <rect x={i} width={1} y={70} height={30} fill="none" />
                  <rect x={i + 0.08} width={0.84} y={100 - height} height={height} />
                </g>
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

function ThresholdSlider({
  threshold,
  label,
  draft,
  reportAt,
  onChange,
}: Props & { threshold: keyof Thresholds; label: string }) {
  const value = draft[threshold]
  const [min, max] = allowedRange(threshold, draft, reportAt)
  const grabbed = useRef({ x: 0, value })
  const grab = (event: PointerEvent) => {
    grabbed.current = { x: event.clientX, value }
    event.currentTarget.setPointerCapture(event.pointerId)
  }
  const drag = (event: PointerEvent) => {
    if (!event.currentTarget.hasPointerCapture(event.pointerId)) return
    const by = (event.clientX - grabbed.current.x) / event.currentTarget.parentElement!.clientWidth
    onChange(
      moveThreshold(
        threshold,
        draft,
        reportAt,
        grabbed.current.value + Math.round(by * bins) / bins,
      ),
    )
  }
  const key = (event: KeyboardEvent) => {
    if (!(event.key in steps) || event.altKey || event.ctrlKey || event.metaKey) return
    event.preventDefault()
    onChange(
      moveThreshold(
        threshold,
        draft,
        reportAt,
        value + steps[event.key] / (event.shiftKey ? 10 : 1),
      ),
    )
  }
  return (
    <div
      role="slider"
      tabIndex={0}
      className={threshold}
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
