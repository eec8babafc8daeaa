// One part on paper, for a customer: its runs at all stations, and whether it may pass now.
import { Printer } from 'lucide-react'
import { useApp } from '../app/context.ts'
import { useShownRecords } from '../export/shown.ts'
import { formatDateTime, plantZone } from '../i18n/time.ts'
import { PlainTable } from '../line/PlainTable.tsx'
import { ProblemText } from '../problems/ProblemText.tsx'
import { parseVerdict, toReviewItem } from '../state/item.ts'
import { stopOf } from '../state/stop.ts'
import { VerdictBadge } from '../ui/badges.tsx'
import { usePolled } from '../ui/hooks.ts'
import { PlantFields } from '../ui/PlantFields.tsx'
import { markStopped, StopLine } from '../ui/stops.tsx'
import { loadReport, maxRuns, type Answer, type ReportedRun } from './api.ts'
import { FrameReport } from './FrameReport.tsx'
import { texts } from './i18n/index.ts'
import './style.css'

/** Milliseconds. */
const pollInterval = 60_000

/** The page at "#part?id=RESULT". Give it a new key for another id. */
export function PartReport({ id }: { id: string }) {
  const { t, language } = useApp()
  const text = texts[language]
  const { value, error } = usePolled(() => loadReport(id), pollInterval, '')
  useShownRecords({ serial: value?.serial })
  return (
    <main className="line-view line-lot part-report printable">
      <div className="line-head">
        <div className="grow">
          <h1>{value ? text.title(value.serial || t.noSerial) : t.partReport}</h1>
          <p className="muted">
            {value
              ? `${t.statistics.asOf(formatDateTime(value.at))} (${plantZone()})`
              : !error && t.loading}
          </p>
        </div>
        <button className="tool-button" disabled={!value} onClick={() => void printWithImages()}>
          <Printer size={17} />
          <span>{t.statistics.print}</span>
        </button>
      </div>
      {error && (
        <p className="line-note" role="alert">
          {value ? t.statistics.stale(error) : error}
        </p>
      )}
      {value?.truncated && <p className="line-note">{text.truncated(maxRuns)}</p>}
      {value && (
        <section className="line-card" aria-label={text.interlock}>
          <h2>{text.interlock}</h2>
          <PlainTable
            titles={[t.station, text.answer]}
            rows={value.answers.map(({ station, answer }) => [
              station,
              <InterlockAnswer key={station} answer={error ? 'noAnswer' : answer} />,
            ])}
          />
        </section>
      )}
      {value?.runs.map((it) => (
        <Run key={it.run.id} {...it} />
      ))}
      {value && <Repairs runs={value.runs} />}
    </main>
  )
}

/** A browser prints an image that is still loading as a blank. */
async function printWithImages() {
  const images = document.querySelectorAll<HTMLImageElement>('.part-report img')
  await Promise.allSettled([...images].map((image) => image.decode()))
  print()
}

function InterlockAnswer({ answer }: { answer: Answer }) {
  const text = texts[useApp().language]
  if (typeof answer === 'string') return text[answer]
  if (answer.allowed) return <VerdictBadge verdict="PASS">{text.allowed}</VerdictBadge>
  return (
    <>
      <VerdictBadge verdict="FAIL">{text.refused}</VerdictBadge>{' '}
      <ProblemText problem={{ ...answer.problem, text: answer.detail }} />
    </>
  )
}

function Run({ run, frames, absent }: ReportedRun) {
  const { t, language } = useApp()
  const text = texts[language]
  const title = text.run(run.run, `${run.line} / ${run.station}`)
  const stop = stopOf(run)
  const verdict = parseVerdict(run.verdict)
  const facts = [
    formatDateTime(run.firstFrameAt),
    run.lot && `${t.lot} ${run.lot}`,
    run.workOrder && `${t.workOrder} ${run.workOrder}`,
    run.replaced && !run.carrier && t.superseded,
    run.master && t.master,
  ]
  return (
    <section className="line-card" aria-label={title} {...markStopped(stop)}>
      <header>
        <h2>{title}</h2>
        {!(stop && verdict === 'PASS') && <VerdictBadge verdict={verdict} />}
        <StopLine stop={stop} />
        <span className="muted">{facts.filter(Boolean).join(' · ')}</span>
      </header>
      <PlantFields fields={run.fields} />
      {run.standing
        .filter(({ partId }) => partId !== run.id)
        .map((finding, i) => (
          <p key={i}>{t.standingFinding(finding)}</p>
        ))}
      {run.missingViews.length > 0 && <p>{text.missingViews(run.missingViews.join(', '))}</p>}
      {absent > 0 && <p>{text.absent(absent)}</p>}
      {frames.map((frame) => (
        <FrameReport key={frame.id} item={toReviewItem(frame)} />
      ))}
    </section>
  )
}

function Repairs({ runs }: { runs: ReportedRun[] }) {
  const { t, language } = useApp()
  // Each later run lists the earlier repairs again.
  const repairs = new Map(runs.flatMap(({ run }) => run.repairs.map((it) => [it.id, it] as const)))
  if (repairs.size === 0) return null
  return (
    <section className="line-card" aria-label={t.repairs}>
      <h2>{t.repairs}</h2>
      <PlainTable
        titles={[t.time, texts[language].by, t.repairCode, t.note]}
        rows={[...repairs.values()].map((it) => [formatDateTime(it.at), it.by, it.code, it.note])}
      />
    </section>
  )
}
