// The parts that were lost for one reason, or those that are stopped now.
import { ChevronLeft } from 'lucide-react'
import { call } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { href, navigate, type Params } from '../app/route.ts'
import { causeLabel, causeOf, describeCause } from '../details/explanation.ts'
import { useShownRecords } from '../export/shown.ts'
import { formatDateTime } from '../i18n/index.ts'
import { toReviewItem } from '../state/item.ts'
import { stopOf } from '../state/stop.ts'
import { usePolled } from '../ui/hooks.ts'
import { ImageBadge, markStopped, StopLine } from '../ui/stops.tsx'
import { Thumbnail } from '../ui/Thumbnail.tsx'
import type { Result } from '../wire.gen.ts'
import { listLostParts, recipesIn, stoppedReason } from './api.ts'
import { useLossLabel } from './Losses.tsx'

/** Milliseconds. */
const pollInterval = 60_000
const pageSize = 48

async function loadLostParts({ reason, line, station, lot, from, to, page }: Params) {
  const query = { reason, line, station, lot, from, to, page_token: page, named: true }
  const [parts, { recipes }] = await Promise.all([
    listLostParts(query, pageSize),
    call('GET /v1/recipes'),
  ])
  const shown = recipesIn(
    parts.frames.flatMap(({ frame }) => frame ?? []),
    recipes,
  )
  return { ...parts, recipes: shown.length > 0 ? shown : recipes }
}

export function LostParts({ params }: { params: Params }) {
  const { t } = useApp()
  const { reason = '', line, station, lot, from, to } = params
  const { value, error } = usePolled(() => loadLostParts(params), pollInterval, '')
  const label = useLossLabel(value?.recipes ?? [])
  useShownRecords({ line, station, lot, from, to }, { reason, label: label(reason) ?? reason })
  const period = [from, to].flatMap((time) => (time ? formatDateTime(time) : [])).join(' – ')
  return (
    <main className="line-view">
      <div className="line-head">
        <div className="grow">
          <h1>{label(reason)}</h1>
          <p className="muted">{[line, station, lot, period].filter(Boolean).join(' · ')}</p>
        </div>
        <button className="tool-button" onClick={() => history.back()}>
          <ChevronLeft size={17} />
          <span>{t.losses.back}</span>
        </button>
        {value?.nextPageToken && (
          <button
            className="button-secondary"
            onClick={() => navigate('line', { ...params, page: value.nextPageToken })}
          >
            {t.losses.older}
          </button>
        )}
      </div>
      {error && (
        <p className="line-note" role="alert">
          {error}
        </p>
      )}
      {!value && !error && <p role="status">{t.loading}</p>}
      {value?.frames.length === 0 && !value.nextPageToken && (
        <p className="muted">{reason === stoppedReason ? t.stop.none : t.losses.gone}</p>
      )}
      <ul className="line-lost-parts">
        {value?.frames.map((result) => (
          <LostPart key={result.id} result={result} />
        ))}
      </ul>
    </main>
  )
}

function LostPart({ result }: { result: Result }) {
  const { t, language } = useApp()
  const cause = causeOf(result)
  const item = toReviewItem(result)
  const { line, station } = result.key
  const serial = result.frame?.serial
  const stop = stopOf(result)
  return (
    <li className="line-card" {...markStopped(stop)}>
      <a href={href('results', { line, station, serial, id: result.id })} title={t.openPart}>
        {result.image?.state === 'IMAGE_STATE_KEPT' ? (
          <Thumbnail item={item} width={256} />
        ) : (
          <span className="line-no-image muted">{t.statistics.noImage}</span>
        )}
        <b>{serial || t.noSerial}</b>
        <ImageBadge result={result} />
        <StopLine stop={stop} />
        {cause?.params?.guard && (
          <span title={describeCause(cause, t, language)}>{causeLabel(cause, t)}</span>
        )}
        <small className="muted">{`${station} · ${formatDateTime(result.received!)}`}</small>
      </a>
    </li>
  )
}
