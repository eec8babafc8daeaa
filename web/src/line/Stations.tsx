import { previewURL } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import { formatAge, formatDuration, type Texts } from '../i18n/index.ts'
import { isRealBudget } from '../state/budget.ts'
import { QueuedImage } from '../ui/QueuedImage.tsx'
import { PartBadge } from '../ui/stops.tsx'
import { stoppedReason, type LineData, type StationState } from './api.ts'
import { formatCount, formatPercent, imagesLink, isOver, partsPerMinute } from './format.ts'
import type { StatsFigures } from '../wire.gen.ts'

/** From this share of the budget on, the answer time is a warning. */
const budgetWarningShare = 0.85

export function Stations({ data }: { data: LineData }) {
  return (
    <ul className="line-stations" aria-label={useApp().t.statistics.stations}>
      {data.stations.map((station) => (
        <StationCard key={station.name} data={data} station={station} />
      ))}
    </ul>
  )
}

function meterClass(answers: StatsFigures['answers'], budgetShare: number): string {
  // The count of late answers is exact, whereas p99 is rounded up.
  if (answers && answers.late > answers.count / 100) return 'line-real'
  return budgetShare > budgetWarningShare ? 'line-undecided' : 'line-good'
}

function formatAnswerTime(answers: NonNullable<StatsFigures['answers']>, t: Texts): string {
  const p99 = formatDuration(answers.p99Ms, t)
  return isRealBudget(answers.budgetMs)
    ? t.withBudget(p99, formatDuration(answers.budgetMs, t))
    : p99
}

function StationCard({
  data,
  station: { name, figures, frames, parts },
}: {
  data: LineData
  station: StationState
}) {
  const { t } = useApp()
  const { now, to } = data.samples
  // Recipes keep few PASS images, so the last image may be older than the last frame. A pending one is about to be
  // kept.
  const last = frames.find((frame) => frame.image?.state !== 'IMAGE_STATE_PENDING') ?? frames.at(0)
  const kept = frames.find((frame) => frame.image?.state === 'IMAGE_STATE_KEPT')
  const shown = kept ?? last
  const answers = figures?.answers
  const hasBudget = answers && isRealBudget(answers.budgetMs)
  const budgetShare = hasBudget ? answers.p99Ms / answers.budgetMs : 0

  const perMinute = partsPerMinute(parts, isOver(data.samples) ? to : now)
  const rate = t.statistics.rate(perMinute.toFixed(perMinute < 10 ? 1 : 0))
  const summary = figures
    ? `${rate} · ${t.statistics.failed(formatPercent(figures.failedShare))}`
    : t.statistics.noParts
  const lastFrameAge =
    frames[0]?.received && formatAge(Date.parse(now) - Date.parse(frames[0].received), t)
  return (
    <li className="line-card">
      <a
        className="line-frame"
        href={href('results', { line: data.filter.line, station: name, id: shown?.id })}
      >
        {kept ? (
          <QueuedImage alt={`${name}: ${t.statistics.lastFrame}`} src={previewURL(kept.id, 256)} />
        ) : (
          <span className="muted">{t.statistics.noImage}</span>
        )}
        {shown !== last && <small>{t.statistics.earlierImage}</small>}
        {shown?.effective && <PartBadge result={shown} />}
      </a>
      <a className="line-facts" href={imagesLink(data, { station: name, verdict: 'FAIL' })}>
        <div className="line-row">
          <h2>{name}</h2>
          <span>{lastFrameAge && t.statistics.ago(lastFrameAge)}</span>
        </div>
        <p className="grow">{summary}</p>
        {hasBudget && (
          <div className="line-meter">
            <i
              className={meterClass(answers, budgetShare)}
              style={{ width: `${Math.min(100, 100 * budgetShare)}%` }}
            />
          </div>
        )}
        <div className="line-row">
          <span>{answers ? t.statistics.p99(formatAnswerTime(answers, t)) : '–'}</span>
          {!!answers?.late && (
            <span className="line-poor">{t.statistics.late(formatCount(answers.late))}</span>
          )}
        </div>
      </a>
      {!!figures?.stopped && (
        <a
          className="line-stopped line-poor"
          href={href('line', { ...data.filter, station: name, reason: stoppedReason })}
        >
          {t.stop.count(formatCount(figures.stopped))}
        </a>
      )}
    </li>
  )
}
