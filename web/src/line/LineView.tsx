import { ChevronLeft, ChevronRight, Printer } from 'lucide-react'
import { useStation } from '../app/context.ts'
import { usePolled } from '../ui/hooks.ts'
import { go, href, type Params } from '../app/route.ts'
import type { ViewProps } from '../app/views.ts'
import { loadLine, periods, type LineData } from './api.ts'
import { ControlChart, YieldChart } from './Charts.tsx'
import { DefectMap, Pareto } from './Defects.tsx'
import { dateAndClock, isOver } from './format.ts'
import { Stations } from './Stations.tsx'
import { useText } from './text.ts'
import { Totals } from './Totals.tsx'
import './style.css'

/** The pause between two refreshes, longer where one costs more. Milliseconds. */
const refresh = (period?: string) => (period === 'week' ? 60_000 : period === 'day' ? 15_000 : 5000)

/** The shift leader's tab. Its parameters are line, station, period, at and by. */
export function Line({ route: { params }, who }: ViewProps) {
  const l = useText(),
    { t } = useStation()
  const { value: data, error } = usePolled(
    () => loadLine(params),
    refresh(params.period),
    href(who, params),
  )
  return (
    <main className="ln">
      {data ? <Heading data={data} /> : <h1>{error ? l.line : t.loading}</h1>}
      {error && (
        <p className="ln-note" role="alert">
          {l.stale(error)}
        </p>
      )}
      {data && (
        <>
          <Stations data={data} />
          <Totals data={data} />
          <div className="ln-cards">
            <YieldChart data={data} />
            <Pareto data={data} />
            <DefectMap data={data} />
            <ControlChart data={data} />
          </div>
        </>
      )}
    </main>
  )
}

function Heading({ data }: { data: LineData }) {
  const l = useText(),
    { line, station } = data.filter,
    { from, to, now } = data.samples
  const show = (change: Params) => go('line', { ...data.params, line, ...change })
  // Noon of the next week's last day is that day with any daylight saving.
  const next = Date.parse(to) + (data.period === 'week' ? 6.5 * 86400_000 : 0)
  return (
    <div className="ln-head">
      <div className="grow">
        <h1>{[`${l.line} ${line ?? ''}`, station].filter(Boolean).join(' · ')}</h1>
        <p className="dim">{`${dateAndClock(from)} – ${dateAndClock(to)} (UTC${to.slice(19).replace('Z', '')}) · ${l.asOf(dateAndClock(now))}`}</p>
      </div>
      {data.lines.length > 1 && (
        <select
          className="plain"
          aria-label={l.line}
          value={line}
          onChange={(e) => show({ line: e.target.value, station: '' })}
        >
          {data.lines.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      )}
      <select
        className="plain"
        aria-label={l.station}
        value={station ?? ''}
        onChange={(e) => show({ station: e.target.value })}
      >
        <option value="">{l.allStations}</option>
        {[...new Set([...data.stations.map((s) => s.name), station])].map(
          (name) =>
            name && (
              <option key={name} value={name}>
                {name}
              </option>
            ),
        )}
      </select>
      <span className="ln-choice">
        {(['hour', 'lot'] as const).map((by) => (
          <button
            key={by}
            className="tool"
            aria-pressed={by === data.by}
            onClick={() => show({ by })}
          >
            {l.by[by]}
          </button>
        ))}
      </span>
      <span className="ln-choice">
        <button
          className="tool"
          aria-label={l.earlier}
          title={l.earlier}
          onClick={() => show({ at: new Date(Date.parse(from) - 1000).toISOString() })}
        >
          <ChevronLeft size={17} />
        </button>
        {periods.map((period) => (
          <button
            key={period}
            className="tool"
            aria-pressed={period === data.period}
            onClick={() => show({ period, at: '' })}
          >
            {l.period[period]}
          </button>
        ))}
        <button
          className="tool"
          aria-label={l.later}
          title={l.later}
          disabled={!isOver(data.samples)}
          onClick={() => show({ at: new Date(next).toISOString() })}
        >
          <ChevronRight size={17} />
        </button>
      </span>
      <button className="tool" onClick={() => print()}>
        <Printer size={17} />
        <span>{l.print}</span>
      </button>
    </div>
  )
}
