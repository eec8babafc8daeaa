// The charts of the nodes' work: a row for each node, and a column for each quantity.
import { useRef, type ReactNode } from 'react'
import { call } from '../../api/routes.ts'
import { Explanation } from '../../ui/Explanation.tsx'
import { usePolled } from '../../ui/hooks.ts'
import { Card, ErrorText, Status } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import {
  mean,
  merge,
  noHistory,
  present,
  retention,
  roundUp,
  secondsToAsk,
  toBins,
  type Histories,
  type Interval,
  type NamedHistory,
  type NodeHistory,
  type Ratio,
} from './history.ts'
import { texts } from './i18n/index.ts'
import { JudgedBy, LineShares } from './Shares.tsx'

const pollInterval = 1000 // milliseconds
/** With more nodes than this, the rows are lower, so that sixteen nodes fit on a screen. */
const roomyNodes = 6

const decimal = (n: number) => `${Number(n.toFixed(n < 10 ? 1 : 0))}`
const rate: Ratio = (it) => [it.frames, it.seconds]

interface Quantity {
  name: 'rate' | 'busy' | 'wait' | 'batch'
  /** The charts in one node's cell, by their labels. */
  charts(devices: string[]): [string, Ratio][]
  /** The scale reaches at least this value, so that noise does not look like load. */
  leastTop: number
  format(value: number): string
}

const quantities: Quantity[] = [
  { name: 'rate', charts: () => [['', rate]], leastTop: 1, format: decimal },
  {
    name: 'busy',
    charts: (devices) =>
      devices.map((id) => [
        id,
        (it) => [Math.min(it.busySeconds[id] ?? 0, it.seconds), it.seconds],
      ]),
    leastTop: 1,
    format: (share) => `${Math.round(100 * share)} %`,
  },
  {
    name: 'wait',
    charts: () => [['', (it) => [it.waitSeconds, it.productionFrames]]],
    leastTop: 0.01,
    format: (seconds) => (seconds < 1 ? `${decimal(1000 * seconds)} ms` : `${decimal(seconds)} s`),
  },
  {
    name: 'batch',
    charts: () => [['', (it) => [it.samples, it.batches]]],
    leastTop: 2,
    format: decimal,
  },
]

/** Polls for the intervals that the page lacks. A hidden tab asks for nothing, and catches up later. */
function useHistories() {
  const latest = useRef<{ histories: Histories; now: number }>({ histories: new Map(), now: 0 })
  const load = async () => {
    if (document.hidden) return latest.current
    const seconds = secondsToAsk(latest.current.histories, Date.now() / 1000)
    const { nodes } = await call('GET /v1/activity', { query: { seconds } })
    const now = Date.now() / 1000
    latest.current = { histories: merge(latest.current.histories, nodes, seconds, now), now }
    return latest.current
  }
  return usePolled(load, pollInterval, '')
}

/**
 * The charts and tables of the nodes' work, which all come from the same histories. `names` are the
 * nodes of the cluster, including those that do not run. The children stand below the charts.
 */
export function Activity({ names, children }: { names: string[]; children: ReactNode }) {
  const { value, error } = useHistories()
  const { histories, now } = value ?? { histories: new Map<string, NodeHistory>(), now: 0 }
  // The time axis grows with the history, so that a cluster's first minute is not a sliver.
  const ages = [...histories.values()].map(({ intervals }) => now - (intervals[0]?.at ?? now))
  const minutes = Math.ceil(Math.min(Math.max(1, ...ages), retention) / 60)
  const nodes = names
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .map((name) => {
      const known = histories.get(name) ?? noHistory
      return { name, history: error ? { ...known, answers: false, error } : known }
    })
  return (
    <>
      {value ? (
        <Charts nodes={nodes} minutes={minutes} now={now} hasFailed={!!error} />
      ) : (
        <ErrorText error={error} />
      )}
      {children}
      <LineShares nodes={nodes} />
      {nodes.length > 1 && <JudgedBy nodes={nodes} minutes={minutes} />}
    </>
  )
}

interface ChartsProps {
  nodes: NamedHistory[]
  minutes: number
  now: number
  hasFailed: boolean
}

function Charts({ nodes, minutes, now, hasFailed }: ChartsProps) {
  const { activity: text, nodes: nodeText } = useTexts(texts)
  const rows = nodes.map(({ name, history }) => {
    // The present second is not complete yet, so the charts end before it.
    const bins = toBins(history.intervals, 60 * minutes, now - 1)
    const devices = Object.keys(history.intervals.at(-1)?.busySeconds ?? { '': 0 }).toSorted()
    const cells = quantities.map(({ charts }) =>
      charts(devices).map(([label, ratio]) => ({
        label,
        values: bins.map((bin) => mean(bin, ratio)),
        current: mean(present(history), ratio),
      })),
    )
    return { name, history, cells }
  })
  const tops = quantities.map(({ leastTop }, column) => {
    const peaks = rows
      .flatMap(({ cells }) => cells[column])
      .map(({ values, current }) => Math.max(current ?? 0, ...values.map((it) => it ?? 0)))
    return roundUp(Math.max(leastTop, ...peaks))
  })
  const total = rows.reduce((sum, { history }) => sum + (mean(present(history), rate) ?? 0), 0)
  const isCluster = rows.length > 1
  const summary = [text.period(minutes), isCluster && !hasFailed && text.total(decimal(total))]
  return (
    <Card
      title={text.title}
      actions={<span className="muted">{summary.filter(Boolean).join(' · ')}</span>}
    >
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a keyboard must be able to scroll it */}
      <div className="table-scroll" tabIndex={0}>
        <table
          className={`data-table system-activity ${rows.length > roomyNodes ? 'dense' : ''}`}
          aria-label={text.title}
        >
          <thead>
            <tr>
              <th>{text.node}</th>
              {quantities.map(({ name, format }, column) => (
                <th key={name}>
                  {text[name]} <small>{text.scale(format(tops[column]))}</small>
                </th>
              ))}
              {isCluster && (
                <th className="forwards">
                  {text.forwards} <small>{text.perSecond}</small>
                </th>
              )}
            </tr>
          </thead>
          <tbody>
            {rows.map(({ name, history, cells }) => (
              <tr key={name} className={history.answers ? undefined : 'silent'}>
                <th scope="row" title={history.error}>
                  <div>{name}</div>
                  {!history.answers && <Status tone="bad">{nodeText.states.silent}</Status>}
                </th>
                {quantities.map((quantity, column) => (
                  <td key={quantity.name}>
                    {cells[column].map((chart) => (
                      <Chart
                        key={chart.label}
                        {...chart}
                        top={tops[column]}
                        format={quantity.format}
                      />
                    ))}
                  </td>
                ))}
                {isCluster && (
                  <td>
                    <Forwards intervals={present(history)} />
                  </td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <Explanation>{text.hint}</Explanation>
    </Card>
  )
}

interface ChartProps {
  label: string
  values: (number | undefined)[]
  current?: number
  top: number
  format(value: number): string
}

/** A step chart with gaps where nothing is known. A few seconds are only a pixel wide, so a bar repeats the present. */
function Chart({ label, values, current, top, format }: ChartProps) {
  const y = (value: number) => Math.round(100 - (100 * value) / top)
  let outline = ''
  let area = ''
  for (const [x, value] of values.entries()) {
    if (value === undefined) continue
    outline += `${values[x - 1] === undefined ? 'M' : 'L'}${x} ${y(value)}h1`
    area += `M${x} 100V${y(value)}h1V100z`
  }
  return (
    <div className="activity-chart">
      <svg viewBox={`0 0 ${values.length} 100`} preserveAspectRatio="none" aria-hidden>
        <path className="area" d={area} />
        <path className="outline" d={outline} />
      </svg>
      <svg viewBox="0 0 1 100" preserveAspectRatio="none" aria-hidden>
        <path d={`M0 100V${y(current ?? 0)}h1V100z`} />
      </svg>
      <span>
        <b>{current === undefined ? '–' : format(current)}</b>
        <small>{label}</small>
      </span>
    </div>
  )
}

/** The nodes that judge a node's images at present. A long list ends with the sum of the smaller shares. */
function Forwards({ intervals }: { intervals: Interval[] }) {
  const text = useTexts(texts).activity
  const names = new Set(intervals.flatMap(({ forwarded }) => Object.keys(forwarded)))
  const targets = [...names]
    .map((name) => ({
      name,
      perSecond: mean(intervals, (it) => [it.forwarded[name] ?? 0, it.seconds]) ?? 0,
    }))
    .toSorted((a, b) => b.perSecond - a.perSecond)
  if (targets.length === 0) return '–'
  if (targets.length > 3) {
    const rest = targets.splice(2)
    const perSecond = rest.reduce((sum, it) => sum + it.perSecond, 0)
    targets.push({ name: text.more(rest.length), perSecond })
  }
  return (
    <ul>
      {targets.map(({ name, perSecond }) => (
        <li key={name}>
          <span title={name}>→ {name}</span> <b>{decimal(perSecond)}</b>
        </li>
      ))}
    </ul>
  )
}
