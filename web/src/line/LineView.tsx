import { ChevronLeft, ChevronRight, FileText, Printer } from 'lucide-react'
import { lazy, Suspense, useState } from 'react'
import { useApp } from '../app/context.ts'
import { href, navigate, parseRoute, type Params } from '../app/route.ts'
import type { ViewProps } from '../app/views.ts'
import { useShownRecords } from '../export/shown.ts'
import { formatDateTime, formatOffset } from '../i18n/time.ts'
import { lightCodes, Warnings } from '../problems/Warnings.tsx'
import { usePolled } from '../ui/hooks.ts'
import { AlarmOffer } from './AlarmOffer.tsx'
import { distinct, hasTrend, loadLine, moveRange, periods, type LineData } from './api.ts'
import { Characteristics } from './Characteristics.tsx'
import { ControlChart, YieldChart } from './Charts.tsx'
import { DefectMap, Pareto } from './Defects.tsx'
import { countedBy, isOver } from './format.ts'
import { Losses } from './Losses.tsx'
import { LostParts } from './LostParts.tsx'
import { PartClasses } from './PartClasses.tsx'
import { RangeDialog } from './RangeDialog.tsx'
import { Stations } from './Stations.tsx'
import { Totals } from './Totals.tsx'
import { Unobserved } from './Unobserved.tsx'
import './style.css'

// An operator's page rarely needs the lot report, so it is loaded on demand.
const LotReport = lazy(async () => ({ default: (await import('./LotReport.tsx')).LotReport }))
const LotDialog = lazy(async () => ({ default: (await import('./LotReport.tsx')).LotDialog }))

/** The pause between two refreshes, longer where one costs more. Milliseconds. */
const pollInterval = ({ period, from }: Params) => {
  if (period === 'week' || from) return 60_000
  return period === 'day' ? 15_000 : 5000
}

/**
 * The shift leader's tab. Its parameters are line, station, tab, by, and either period and at, or from and to. With lot, it
 * is that lot's report. With reason, it lists the parts that were lost for that reason.
 */
export function LineView(props: ViewProps) {
  const { params } = props.route
  const { line, lot } = params
  if (params.reason) return <LostParts key={href('', params)} params={params} />
  return line && lot ? (
    <Suspense>
      <LotReport key={href('', { line, lot })} {...{ line, lot }} />
    </Suspense>
  ) : (
    <Figures {...props} />
  )
}

function Figures({ route, operator, identity }: ViewProps) {
  const { t } = useApp()
  const { tab = '', ...params } = route.params
  const { value: data, error } = usePolled(
    () => loadLine(params),
    pollInterval(params),
    href(operator, params),
  )
  useShownRecords(countedBy(data?.filter ?? params))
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
      {data && <Tabs data={data} tab={tab} />}
      {data && (
        <div className="line-cards" inert={isOutdated}>
          {tab === 'details' ? <Details data={data} /> : <Overview {...{ data, identity }} />}
        </div>
      )}
    </main>
  )
}

function Overview({ data, identity }: { data: LineData; identity: ViewProps['identity'] }) {
  const { t } = useApp()
  const { line, station } = data.filter
  return (
    <>
      <Totals
        figures={data.total}
        filter={data.filter}
        recipes={data.recipes}
        previous={{ title: t.statistics.previous[data.period], figures: data.previous.total }}
      />
      <Unobserved report={data.samples} limit={10} />
      <Losses data={data}>
        {!isOver(data.samples) && <Warnings {...{ line, station }} codes={lightCodes} />}
        <AlarmOffer key={href('', data.filter)} data={data} identity={identity} />
      </Losses>
      <Pareto data={data} />
      {hasTrend(data) && <YieldChart data={data} />}
    </>
  )
}

function Details({ data }: { data: LineData }) {
  const { t } = useApp()
  return (
    <>
      <Stations data={data} />
      <PartClasses groups={data.partClasses} />
      <DefectMap data={data} />
      {/* A single step is still worth showing if it has the marks of changes. */}
      {(hasTrend(data) || data.events.length > 0) && <YieldChart data={data} />}
      {hasTrend(data) && <ControlChart data={data} />}
      <Characteristics data={data} />
      {!hasTrend(data) && <p className="muted">{t.statistics.tooFew}</p>}
    </>
  )
}

/** Starts from the URL, because the URL has the last choice at once, and the data only later. */
const changeView = (data: LineData, change: Params) =>
  navigate('line', { line: data.filter.line, ...parseRoute(location.hash).params, ...change })

/** The two tabs. Beside the details stands the choice of the charts' steps. */
function Tabs({ data, tab }: { data: LineData; tab: string }) {
  const text = useApp().t.statistics
  const choice = (title: string, isChosen: boolean, change: Params) => (
    <button
      key={title}
      className="tool-button"
      aria-pressed={isChosen}
      onClick={() => changeView(data, change)}
    >
      {title}
    </button>
  )
  return (
    <div className="line-tabs">
      <div className="line-choice">
        {choice(text.tabs.overview, tab !== 'details', { tab: '', by: '' })}
        {choice(text.tabs.details, tab === 'details', { tab: 'details' })}
      </div>
      {tab === 'details' && (
        <div className="line-choice">
          {data.groupings.map((by) => choice(text.by[by], by === data.by, { by }))}
        </div>
      )}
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
  const range = `${formatDateTime(from)} – ${formatDateTime(to)}`
  const stationNames = distinct([...data.stations.map(({ name }) => name), station])
  return (
    <div className="line-head">
      <div className="grow">
        <h1>
          {line
            ? t.statistics.titleOf([line, station].filter(Boolean).join(' / '))
            : t.statistics.title}
        </h1>
        <p className="muted">{`${range} (${formatOffset(to)}) · ${t.statistics.asOf(formatDateTime(now))}`}</p>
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
      {(stationNames.length > 1 || station) && (
        <select
          className="button-secondary"
          aria-label={t.statistics.station}
          value={station ?? ''}
          onChange={(event) => update({ station: event.target.value })}
        >
          <option value="">{t.statistics.allStations}</option>
          {stationNames.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      )}
      <span className="line-choice">
        <button
          className="tool-button"
          aria-label={t.statistics.earlier}
          title={t.statistics.earlier}
          onClick={() => step(-1)}
        >
          <ChevronLeft size={17} />
        </button>
        <select
          aria-label={t.statistics.range}
          value={data.period}
          onChange={({ target: { value } }) =>
            value
              ? update({ period: value, at: '', from: '', to: '', by: '' })
              : setIsChoosingRange(true)
          }
        >
          {[...new Set([...periods, data.period])].map((period) => (
            <option key={period} value={period}>
              {t.statistics.period[period]}
            </option>
          ))}
          <option value="">{t.statistics.chooseRange}</option>
        </select>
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
        <Suspense>
          <LotDialog filter={{ ...data.filter, line }} onClose={() => setIsChoosingLot(false)} />
        </Suspense>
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
