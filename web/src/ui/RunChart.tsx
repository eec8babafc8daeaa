// Small charts of measured values, for the screen and for paper.
import type { ReactNode } from 'react'

/** A horizontal line. Without a value it is left out. */
export interface Level {
  at: number | undefined
  kind: 'centre' | 'control' | 'limit' | 'axis'
}

/** Formats numbers so that a hundredth of a span shows. */
export const formatterFor = (span: number) => (x: number) =>
  span > 0 ? x.toFixed(Math.min(Math.max(2 - Math.floor(Math.log10(span)), 0), 9)) : String(x)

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

/** Counts of equal bins between two values. It lies on its side, like the chart beside it. */
export function Histogram(props: Omit<FrameProps, 'children'> & { counts: number[] }) {
  const { counts } = props
  const [from, to] = props.values
  return (
    <Frame {...props}>
      {(y) => {
        const bin = (y(from) - y(to)) / counts.length
        return counts.map((count, i) => (
          <rect
            key={i}
            y={`${y(from) - (i + 1) * bin}%`}
            height={`${Math.max(bin, 1)}%`}
            width={`${(100 * count) / Math.max(...counts)}%`}
          />
        ))
      }}
    </Frame>
  )
}
