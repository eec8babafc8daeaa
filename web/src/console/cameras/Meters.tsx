import { useId } from 'react'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import type { Shown } from './usePreview.ts'

/** Above this share of clipped pixels, the figure is marked. */
const clippedWarning = 0.01

const formatFocus = (value?: number) => value?.toFixed(value < 100 ? 1 : 0) ?? '–'

/** The latest focus value against the best one so far. */
export function Focus({
  trend,
  peak,
  onReset,
}: {
  trend: number[]
  peak: number
  onReset(): void
}) {
  const text = useTexts(texts)
  const title = useId()
  const percent = (value = 0) => (peak ? (100 * value) / peak : 0)
  const latest = trend.at(-1)
  const points = trend.map(
    (value, i) => `${(100 * i) / (trend.length - 1 || 1)},${100 - percent(value)}`,
  )
  return (
    <section className="camera-meter" aria-labelledby={title}>
      <div className="heading">
        <b id={title} className="grow">
          {text.focus}
        </b>
        <button className="tool-button" onClick={onReset}>
          {text.resetPeak}
        </button>
      </div>
      <svg viewBox="0 -4 100 108" preserveAspectRatio="none" aria-hidden>
        <polyline points={points.join(' ')} />
      </svg>
      <div className="camera-level">
        <div style={{ width: `${percent(latest)}%` }} />
      </div>
      <dl>
        <Figure term={text.now} value={formatFocus(latest)} />
        <Figure term={text.peak} value={formatFocus(latest && peak)} />
        <Figure term={text.ofPeak} value={peak ? `${Math.round(percent(latest))} %` : '–'} />
      </dl>
      <p className="muted">{text.focusHint}</p>
    </section>
  )
}

export function Histogram({ preview }: { preview?: Shown }) {
  const text = useTexts(texts)
  const title = useId()
  const counts = preview?.histogram ?? []
  const most = Math.max(1, ...counts)
  // The square root keeps a small highlight visible beside a large background.
  const steps = counts.map((count) => `V${100 - 100 * Math.sqrt(count / most)}h1`)
  const clipped = (end: 'black' | 'white') => (
    <Figure
      term={text[end]}
      value={preview ? `${(100 * preview[end]).toFixed(1)} %` : '–'}
      warn={!!preview && preview[end] > clippedWarning}
    />
  )
  const isClipped = !!preview && Math.max(preview.black, preview.white) > clippedWarning
  return (
    <section className="camera-meter" aria-labelledby={title}>
      <b id={title}>{text.histogram}</b>
      <svg viewBox="0 0 256 100" preserveAspectRatio="none" aria-hidden>
        <path d={`M0 100${steps.join('')}V100`} />
      </svg>
      <dl>
        {clipped('black')}
        <Figure term={text.mean} value={preview?.mean.toFixed(0) ?? '–'} />
        {clipped('white')}
      </dl>
      {isClipped && <p className="camera-clipped">{text.clippedHint}</p>}
    </section>
  )
}

const Figure = ({ term, value, warn }: { term: string; value: string; warn?: boolean }) => (
  <div>
    <dt>{term}</dt>
    <dd className={warn ? 'camera-clipped' : ''}>{value}</dd>
  </div>
)
