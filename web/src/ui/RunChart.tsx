// Small charts of measured values, for the screen and for paper.
import type { ReactNode } from 'react'
import { formatFixed } from '../i18n/index.ts'

/** A horizontal line. Without a value it is left out. */
export interface Level {
  at: number | undefined
  kind: 'centre' | 'control' | 'limit' | 'axis'
}

/** Formats numbers so that a hundredth of a span shows. */
export const formatterFor = (span: number) => (x: number) =>
  span > 0 ? formatFixed(x, Math.min(Math.max(2 - Math.floor(Math.log10(span)), 0), 9)) : String(x)

/** Labels closer than this would overlap. Percent of the height. */
const labelHeight = 11

interface FrameProps {
  title: string
  /** What must be in view, besides the levels. */
  values: number[]
  /** Of two labels that would overlap, the earlier one is shown. */
  levels: Level[]
  /** Names of equally wide sections of the horizontal axis. */
  labels?: string[]
  legend?: ReactNode
  /** y gives percent from the top. */
  children(y: (value: number) => number): ReactNode
}

export function Frame({ title, values, levels, labels, legend, children }: FrameProps) {
  const lines = levels.flatMap(({ at, kind }) => (at === undefined ? [] : [{ at, kind }]))
  const all = [...values, ...lines.map(({ at }) => at)]
  const high = Math.max(...all)
  const span = high - Math.min(...all)
  const y = (value: number) => (span > 0 ? (100 * (high - value)) / span : 50)
  const isCovered = (at: number, i: number) =>
    lines.slice(0, i).some((other) => Math.abs(y(other.at) - y(at)) < labelHeight)
  return (
    <figure className="value-chart">
      <figcaption>{title}</figcaption>
      <svg aria-hidden="true">
        {children(y)}
        {lines.map(({ at, kind }, i) => (
          <g key={i} className={`level-${kind}`}>
            <line x2="100%" y1={`${y(at)}%`} y2={`${y(at)}%`} />
            {!isCovered(at, i) && (
              <text x={-6} y={`${y(at)}%`}>
                {formatterFor(span)(at)}
              </text>
            )}
          </g>
        ))}
      </svg>
      {labels && (
        <p className="chart-labels">
          {labels.map((label, i) => (
            <span key={i}>{label}</span>
          ))}
        </p>
      )}
      {legend}
    </figure>
  )
}

/** Values in their order. Those that isUnusual holds for stand out. */
export function RunChart(props: Omit<FrameProps, 'children'> & { isUnusual(x: number): boolean }) {
  const { values } = props
  const x = (i: number) => `${(100 * (i + 0.5)) / values.length}%`
  return (
    <Frame {...props}>
      {(y) =>
        values.map((value, i) => (
          <g key={i}>
            {i > 0 && (
              <line x1={x(i - 1)} y1={`${y(values[i - 1])}%`} x2={x(i)} y2={`${y(value)}%`} />
            )}
            <circle
              cx={x(i)}
              cy={`${y(value)}%`}
              className={props.isUnusual(value) ? 'unusual' : ''}
              r={props.isUnusual(value) ? 4.5 : 2}
            />
          </g>
        ))
      }
    </Frame>
  )
}

/** Labels of a histogram that are closer than this would overlap. Percent of the width. */
const labelWidth = 22

/** Counts of equal bins between two values. The levels are vertical lines here. */
export function Histogram(
  props: Pick<FrameProps, 'title' | 'values' | 'levels'> & { counts: number[] },
) {
  const { counts } = props
  const [from, to] = props.values
  const lines = props.levels.flatMap(({ at, kind }) => (at === undefined ? [] : [{ at, kind }]))
  const marks = [...lines.map(({ at }) => at), from, to]
  const low = Math.min(...marks)
  const span = Math.max(...marks) - low
  const x = (value: number) => (span > 0 ? (100 * (value - low)) / span : 50)
  const bin = (x(to) - x(from)) / counts.length
  const width = Math.max(bin, 1)
  const labelled = marks.filter((at, i) =>
    marks.slice(0, i).every((other) => Math.abs(x(other) - x(at)) >= labelWidth),
  )
  // One outlier among thousands of parts must stay visible.
  const heights = counts.map((count) => count && Math.max((100 * count) / Math.max(...counts), 2))
  return (
    <figure className="value-chart histogram">
      <figcaption>{props.title}</figcaption>
      <svg aria-hidden="true">
        {heights.map((height, i) => (
          <rect
            key={i}
            x={`${x(from) + (i + 0.5) * bin - width / 2}%`}
            y={`${100 - height}%`}
            width={`${width}%`}
            height={`${height}%`}
          />
        ))}
        <g className="level-axis">
          <line x2="100%" y1="100%" y2="100%" />
        </g>
        {lines.map(({ at, kind }, i) => (
          <g key={i} className={`level-${kind}`}>
            <line x1={`${x(at)}%`} x2={`${x(at)}%`} y2="100%" />
          </g>
        ))}
        {labelled.map((at) => (
          <text key={at} x={`${x(at)}%`} y="100%" dy={12}>
            {formatterFor(span)(at)}
          </text>
        ))}
      </svg>
    </figure>
  )
}
