// The six charts of a crossed Gauge R&R.
import { formatPercent } from '../../line/format.ts'
import { Frame, type Level } from '../../ui/RunChart.tsx'
import type { Study, StudySample } from '../../wire.gen.ts'
import { Card } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { controlCharts, mean } from './grr.ts'
import { texts } from './i18n/index.ts'

/** More names of parts would overlap. */
const maxLabels = 15

const across = (index: number, count: number) => `${(100 * (index + 0.5)) / count}%`

const extent = (values: number[]): Level[] => [
  { at: Math.min(...values), kind: 'axis' },
  { at: Math.max(...values), kind: 'axis' },
]

export function GrrCharts({ study }: { study: Study }) {
  const text = useTexts(texts).study.charts
  const { appraisers } = study.plan!
  const parts = Array.from({ length: study.plan!.parts }, (_, i) => i + 1)
  const numbers = (wanted: (sample: StudySample) => boolean) =>
    study.samples.filter(wanted).map(({ number }) => number)
  const cells = appraisers.map((_, i) =>
    parts.map((part) => numbers((it) => it.part === part && it.appraiser === i + 1)),
  )
  const { byRange, means, spreads } = controlCharts(cells.flat())
  const partLabels = parts.map((part, i) =>
    i % Math.ceil(parts.length / maxLabels) ? '' : String(part),
  )
  const legend = (
    <p className="grr-legend">
      {appraisers.map((name, i) => (
        <span key={name}>
          <svg aria-hidden="true" className={`series-${i}`}>
            <line x2="100%" y1="50%" y2="50%" />
          </svg>
          {name}
        </span>
      ))}
    </p>
  )
  return (
    <Card title={text.title}>
      <div className="grr-charts">
        <Components study={study} />
        <Groups
          title={text.byPart}
          labels={partLabels}
          groups={parts.map((part) => numbers((it) => it.part === part))}
        />
        <ControlChart
          title={byRange ? text.ranges : text.deviations}
          labels={appraisers}
          chart={spreads}
          marksExcess
        />
        <Groups
          title={text.byAppraiser}
          labels={appraisers}
          groups={cells.map((own) => own.flat())}
        />
        <ControlChart title={text.means} labels={appraisers} chart={means} />
        <Frame
          title={text.interaction}
          labels={partLabels}
          legend={legend}
          values={[]}
          levels={extent(means.values)}
        >
          {(y) =>
            cells.map((own, i) => (
              <g key={i} className={`series-${i}`}>
                <Curve heights={own.map(mean).map(y)} />
              </g>
            ))
          }
        </Frame>
      </div>
    </Card>
  )
}

/** Connected points, at heights in percent. The line is broken between equally long sections. */
function Curve({ heights, sections = 1 }: { heights: number[]; sections?: number }) {
  const count = heights.length
  return heights.map((height, i) => (
    <g key={i}>
      {i % (count / sections) > 0 && (
        <line
          x1={across(i - 1, count)}
          y1={`${heights[i - 1]}%`}
          x2={across(i, count)}
          y2={`${height}%`}
        />
      )}
      <circle cx={across(i, count)} cy={`${height}%`} r={2.5} />
    </g>
  ))
}

/** Every value of each group, and a line through the groups' means. */
function Groups({ groups, ...frame }: { title: string; labels: string[]; groups: number[][] }) {
  return (
    <Frame {...frame} values={[]} levels={extent(groups.flat())}>
      {(y) => (
        <>
          {groups.map((group, i) =>
            group.map((value, j) => (
              <circle
                key={j}
                className="single"
                cx={across(i, groups.length)}
                cy={`${y(value)}%`}
                r={4}
              />
            )),
          )}
          <Curve heights={groups.map(mean).map(y)} />
        </>
      )}
    </Frame>
  )
}

interface ControlChartProps {
  title: string
  labels: string[]
  chart: ReturnType<typeof controlCharts>['means']
  /** Points above the upper limit stand out. Among means they are wanted, because the parts differ. */
  marksExcess?: boolean
}

function ControlChart({ chart, marksExcess, ...frame }: ControlChartProps) {
  const { values, centre, lower, upper } = chart
  const levels: Level[] = [
    { at: centre, kind: 'centre' },
    { at: upper, kind: 'control' },
    { at: lower, kind: 'control' },
  ]
  return (
    <Frame
      {...frame}
      values={values}
      levels={marksExcess ? levels : [...levels, ...extent(values)]}
    >
      {(y) => (
        <>
          <Curve heights={values.map(y)} sections={frame.labels.length} />
          {marksExcess &&
            values.map(
              (value, i) =>
                value > upper && (
                  <circle
                    key={i}
                    className="unusual"
                    cx={across(i, values.length)}
                    cy={`${y(value)}%`}
                    r={4.5}
                  />
                ),
            )}
        </>
      )}
    </Frame>
  )
}

function Components({ study }: { study: Study }) {
  const text = useTexts(texts).study.charts
  const { grr, ev, av, interaction, pv, tv } = study.report!.figures
  const { min = NaN, max = NaN } = study.value!
  const sources = [
    [text.gauge, grr],
    [text.repeatability, ev],
    [text.reproducibility, Math.hypot(av, interaction)],
    [text.parts, pv],
  ] as const
  const bar = (share: number) =>
    Number.isFinite(share) ? (
      <>
        {formatPercent(share)}
        <i style={{ width: `${100 * Math.min(share, 1)}%` }} />
      </>
    ) : (
      '–'
    )
  return (
    <figure className="value-chart grr-components">
      <figcaption>{text.components}</figcaption>
      <table>
        <thead>
          <tr>
            {[text.source, text.ofVariance, text.ofTotal, text.ofTolerance].map((title) => (
              <th key={title} scope="col">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {sources.map(([name, sd]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>{bar((sd / tv) ** 2)}</td>
              <td>{bar(sd / tv)}</td>
              <td>{bar((6 * sd) / (max - min))}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </figure>
  )
}
