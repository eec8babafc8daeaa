import { CalendarRange, ChevronLeft, ChevronRight, FileText, Printer } from 'lucide-react'
import { useState } from 'react'
import { useApp } from '../app/context.ts'
import { href, navigate, parseRoute, type Params } from '../app/route.ts'
import type { ViewProps } from '../app/views.ts'
import { lightCodes, Warnings } from '../problems/Warnings.tsx'
import { usePolled } from '../ui/hooks.ts'
import { AlarmOffer } from './AlarmOffer.tsx'
import { loadLine, moveRange, periods, type LineData } from './api.ts'
import { Characteristics } from './Characteristics.tsx'
import { ControlChart, YieldChart } from './Charts.tsx'
import { DefectMap, Pareto } from './Defects.tsx'
import { formatDateAndClock, isOver } from './format.ts'
import { Losses } from './Losses.tsx'
import { LostParts } from './LostParts.tsx'
import { LotDialog, LotReport } from './LotReport.tsx'
import { PartClasses } from './PartClasses.tsx'
import { RangeDialog } from './RangeDialog.tsx'
import { Stations } from './Stations.tsx'
import { Totals } from './Totals.tsx'
import './style.css'

/** The pause between two refreshes, longer where one costs more. Milliseconds. */
const pollInterval = ({ period, from }: Params) => {
  if (period === 'week' || from) return 60_000
  return period === 'day' ? 15_000 : 5000
}

/**
 * The shift leader's tab. Its parameters are line, station, by, and either period and at, or from and to. With lot, it
 * is that lot's report. With reason, it lists the parts that were lost for that reason.
 */
export function LineView(props: ViewProps) {
  const { params } = props.route
  const { line, lot } = params
  if (params.reason) return <LostParts key={href('', params)} params={params} />
  return line && lot ? (
    <LotReport key={href('', { line, lot })} {...{ line, lot }} />
  ) : (
    <Figures {...props} />
  )
}

function Figures({ route: { params }, operator, identity }: ViewProps) {
  const { t } = useApp()
  const { value: data, error } = usePolled(
    () => loadLine(params),
    pollInterval(params),
    href(operator, params),
  )
  // Until the chosen figures have arrived, a link would lead to those before.
  const isOutdated = href('', data?.params ?? {}) !== href('', params)
  const placeholder = error ? t.statistics.title : t.loading
  return (
    <main className="line-view printable">
      {data ? <Heading data={data} params={params} /> : <h1>{placeholder}</h1>}
      {error && (
        <p className="line-note" role="alert">
          {t.statistics.stale(error)}
        </p>
      )}
      {data && (
        <>
          <div className="line-figures" inert={isOutdated}>
            <Totals
              figures={data.samples.total}
              filter={data.filter}
              recipes={data.recipes}
              previous={{ title: t.statistics.previous[data.period], figures: data.previous.total }}
            />
            <Losses data={data}>
              {!isOver(data.samples) && (
                <Warnings
                  line={data.filter.line}
                  station={data.filter.station}
                  codes={lightCodes}
                />
              )}
              <AlarmOffer key={href('', data.filter)} data={data} identity={identity} />
            </Losses>
            <Stations data={data} />
          </div>
          <Groupings data={data} />
          <div className="line-cards" inert={isOutdated}>
            <PartClasses groups={data.partClasses} />
            <YieldChart data={data} />
            <Pareto data={data} />
            <DefectMap data={data} />
            <ControlChart data={data} />
            <Characteristics data={data} />
          </div>
        </>
      )}
    </main>
  )
}

/** Starts from the URL, because the URL has the last choice at once, and the data only later. */
const changeView = (data: LineData, change: Params) =>
  navigate('line', { line: data.filter.line, ...parseRoute(location.hash).params, ...change })

/** Chooses the steps of the charts. */
function Groupings({ data }: { data: LineData }) {
  const { t } = useApp()
  return (
    <div className="line-choice line-groupings">
      {data.groupings.map((by) => (
        <button
          key={by}
          className="tool-button"
          aria-pressed={by === data.by}
          onClick={() => changeView(data, { by })}
        >
          {t.statistics.by[by]}
        </button>
      ))}
    </div>
  )
}

function Heading({ data, params }: { data: LineData; params: Params }) {
  const { t } = useApp()
  const { line = data.filter.line, station } = params
  const { from, to, now } = data.samples
  const update = (change: Params) => changeView(data, change)
  const [isChoosingLot, setIsChoosingLot] = useState(false)
  // Noon of the next week's last day is that day with any daylight saving.
  const next = Date.parse(to) + (data.period === 'week' ? 6.5 * 86400_000 : 0)
  const step = (direction: 1 | -1) => {
    const at = new Date(direction > 0 ? next : Date.parse(from) - 1000).toISOString()
    update(data.period === 'range' ? moveRange({ from, to }, direction) : { at })
  }
  const [isChoosingRange, setIsChoosingRange] = useState(false)
  const range = `${formatDateAndClock(from)} – ${formatDateAndClock(to)}`
  const zone = `UTC${to.slice(19).replace('Z', '')}`
  const stationNames = new Set([...data.stations.map(({ name }) => name), station])
  return (
    <div className="line-head">
      <div className="grow">
        <h1>
          {line
            ? t.statistics.titleOf([line, station].filter(Boolean).join(' / '))
            : t.statistics.title}
        </h1>
        <p className="muted">{`${range} (${zone}) · ${t.statistics.asOf(formatDateAndClock(now))}`}</p>
      </div>
      {data.lines.length > 1 && (
        <select
          className="button-secondary"
          aria-label={t.statistics.line}
          value={line}
          onChange={(event) => update({ line: event.target.value, station: '' })}
        >
          {data.lines.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      )}
      <select
        className="button-secondary"
        aria-label={t.statistics.station}
        value={station ?? ''}
        onChange={(event) => update({ station: event.target.value })}
      >
        <option value="">{t.statistics.allStations}</option>
        {[...stationNames].map(
          (name) =>
            name && (
              <option key={name} value={name}>
                {name}
              </option>
            ),
        )}
      </select>
      <span className="line-choice">
        <button
          className="tool-button"
          aria-label={t.statistics.earlier}
          title={t.statistics.earlier}
          onClick={() => step(-1)}
        >
          <ChevronLeft size={17} />
        </button>
        {periods.map((period) => (
          <button
            key={period}
            className="tool-button"
            aria-pressed={period === data.period}
            onClick={() => update({ period, at: '', from: '', to: '', by: '' })}
          >
            {t.statistics.period[period]}
          </button>
        ))}
        <button
          className="tool-button"
          aria-pressed={data.period === 'range'}
          onClick={() => setIsChoosingRange(true)}
        >
          <CalendarRange size={17} />
          <span>{t.statistics.period.range}</span>
        </button>
        <button
          className="tool-button"
          aria-label={t.statistics.later}
          title={t.statistics.later}
          disabled={!isOver(data.samples)}
          onClick={() => step(1)}
        >
          <ChevronRight size={17} />
        </button>
      </span>
      <button className="tool-button" disabled={!line} onClick={() => setIsChoosingLot(true)}>
        <FileText size={17} />
        <span>{t.lotReport.title}</span>
      </button>
      <button
        className="tool-button"
        aria-label={t.statistics.print}
        title={t.statistics.print}
        onClick={() => print()}
      >
        <Printer size={17} />
      </button>
      {isChoosingLot && (
        <LotDialog filter={{ ...data.filter, line }} onClose={() => setIsChoosingLot(false)} />
      )}
      {isChoosingRange && (
        <RangeDialog
          from={from}
          to={to}
          onApply={(chosen) => update({ ...chosen, period: '', at: '', by: '' })}
          onClose={() => setIsChoosingRange(false)}
        />
      )}
    </div>
  )
}
