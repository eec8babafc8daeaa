import type { Verdict } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Mark } from '../ui/badges.tsx'
import { viewURL } from '../api/client.ts'
import { href } from '../app/route.ts'
import { age } from '../i18n/en.ts'
import type { LineData, StationState } from './api.ts'
import { count, images, isOver, percent, rate } from './format.ts'
import { useText } from './text.ts'

/** From this share of the budget on, the answer time is a warning. */
const tight = 0.85

export function Stations({ data }: { data: LineData }) {
  return (
    <ul className="ln-stations" aria-label={useText().stations}>
      {data.stations.map((s) => (
        <StationCard key={s.name} data={data} station={s} />
      ))}
    </ul>
  )
}

function StationCard({
  data,
  station: { name, figures, frames, parts },
}: {
  data: LineData
  station: StationState
}) {
  const l = useText(),
    { t } = useStation(),
    { now, to } = data.samples
  // Recipes keep few PASS images, so the last image may be older than the last frame. A pending one is about to be
  // kept.
  const last = frames.find((r) => r.image?.state !== 'IMAGE_STATE_PENDING') ?? frames.at(0)
  const kept = frames.find((r) => r.image?.state === 'IMAGE_STATE_KEPT'),
    shown = kept ?? last
  const answers = figures?.answers,
    used = answers?.budgetMs ? answers.p99Ms / answers.budgetMs : 0
  const overBudget = !!answers && answers.late > answers.count / 100 // exact, whereas p99 is rounded up
  const p99 = `≤ ${count(Math.ceil(answers?.p99Ms ?? 0))}`,
    perMinute = rate(parts, isOver(data.samples) ? to : now)
  return (
    <li className="ln-card">
      <a
        className="ln-frame"
        href={href('results', { line: data.filter.line, station: name, id: shown?.id })}
      >
        {kept ? (
          <img alt={`${name}: ${l.lastFrame}`} src={viewURL(kept.id, 256)} />
        ) : (
          <span className="dim">{l.noImage}</span>
        )}
        {shown !== last && <small>{l.earlierImage}</small>}
        {shown?.effective && (
          <Mark verdict={shown.effective.verdict.replace('VERDICT_', '') as Verdict} />
        )}
      </a>
      <a className="ln-facts" href={images(data, { station: name, verdict: 'FAIL' })}>
        <div className="ln-row">
          <h2>{name}</h2>
          <span>
            {frames[0]?.received && l.ago(age(Date.parse(now) - Date.parse(frames[0].received), t))}
          </span>
        </div>
        <p className="grow">
          {figures
            ? `${l.rate(perMinute.toFixed(perMinute < 10 ? 1 : 0))} · ${l.failed(percent(figures.failedShare))}`
            : l.nothing}
        </p>
        <div className="ln-meter">
          <i
            className={overBudget ? 'ln-real' : used > tight ? 'ln-undecided' : 'ln-fine'}
            style={{ width: `${Math.min(100, 100 * used)}%` }}
          />
        </div>
        <div className="ln-row">
          <span>{l.p99}</span>
          <span>
            {!answers
              ? '–'
              : used
                ? l.ofBudget(p99, count(Math.round(answers.budgetMs)))
                : `${p99} ms`}
          </span>
        </div>
      </a>
    </li>
  )
}
