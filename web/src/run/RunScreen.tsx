// What a station's operator sees from three metres.
import { Maximize, X } from 'lucide-react'
import { AlarmBar } from '../alarms/AlarmBar.tsx'
import { previewURL } from '../api/images.ts'
import { call } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { href, path, type Route } from '../app/route.ts'
import {
  causeLabel,
  causeOf,
  describeCause,
  distinct,
  explainClean,
} from '../details/explanation.ts'
import { useDefectText } from '../details/Reasons.tsx'
import { formatDateTime, formatProblem, formatTime, stopLabel } from '../i18n/index.ts'
import { listLostParts, stoppedReason } from '../line/api.ts'
import { formatCount, partCount } from '../line/format.ts'
import { describeProblem } from '../problems/sentence.ts'
import { asDecided } from '../state/decided.ts'
import { parseVerdict, toReviewItem, type CalledDefect } from '../state/item.ts'
import { kindOf } from '../state/kind.ts'
import { stopOf, type Stop } from '../state/stop.ts'
import { useElapsed, usePolled } from '../ui/hooks.ts'
import { PlantZone } from '../ui/PlantZone.tsx'
import { markStopped } from '../ui/stops.tsx'
import { Thumbnail } from '../ui/Thumbnail.tsx'
import { identity, poseOf, toFrame } from '../viewer/pose.ts'
import type { Identity, LastPart, Recipe, Result } from '../wire.gen.ts'
import { loadOrigin } from './origin.ts'
import { rankValues, RunValues } from './RunValues.tsx'
import './style.css'

/** Milliseconds. */
const intervals = { part: 400, shift: 2000, origin: 10_000, recipes: 60_000 }
/** An older answer is not shown: a pulled cable causes no error, only silence. Milliseconds. */
const maxAnswerAge = 4000
/** How long an answer waits for its image, so that the two change together. Milliseconds. */
const imageWait = 500
const imageWidth = 1280
/** The node records this name for an image of a station that has no product. */
const noRecipe = '(none)'
const shownRejects = 5
const shownDefects = 3
/** A reason with more characters gets a smaller font. */
const longReason = 45

interface Place {
  line: string
  station: string
}

const hasImage = (frame?: Result | null): frame is Result =>
  frame?.image?.state === 'IMAGE_STATE_KEPT'

/**
 * "Fail" is about a part, and "Error" about the station, because each calls for another action of
 * the operator. A station that has no part to show is idle.
 */
function stateOf(part: LastPart | undefined, isLoading: boolean) {
  if (!part) return isLoading ? 'idle' : 'fault'
  if (part.ok) return 'pass'
  if (part.fault) return 'fault'
  return ['SETUP', 'NOT_INSPECTED', 'NO_CALLS'].includes(part.problem?.code ?? '') ? 'idle' : 'fail'
}

/** Groups the defects that differ only in their place and their score. The order stays. */
function groupAlike(defects: CalledDefect[]): CalledDefect[][] {
  const groups = new Map<string, CalledDefect[]>()
  for (const defect of defects) {
    const key = [kindOf(defect), defect.region, defect.count?.class].join()
    groups.set(key, [...(groups.get(key) ?? []), defect])
  }
  return [...groups.values()]
}

const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1)

async function loadLastPart(query: Place) {
  const asked = performance.now()
  const part = await call('GET /v1/stations/last-part', { query, timeout: maxAnswerAge })
  if (hasImage(part.frame)) {
    const image = new Image()
    image.src = previewURL(part.frame.id, imageWidth)
    await Promise.race([
      image.decode().catch(() => {}),
      new Promise((go) => setTimeout(go, imageWait)),
    ])
  }
  return { asked, part }
}

async function loadShift(place: Place) {
  const { from, total } = await call('GET /v1/stats', { query: { ...place, period: 'shift' } })
  const count = Math.min(shownRejects, total.stopped ?? Infinity)
  const { frames } = await listLostParts({ ...place, from, reason: stoppedReason }, count)
  return { total, rejects: frames }
}

/** The page at "#run/LINE/STATION". Its only bar is that of the station's alarms, so that it can fill a display. */
export function RunPage({ route, identity: user }: { route: Route; identity: Identity }) {
  const { t } = useApp()
  const [line, ...rest] = route.path.split('/')
  const station = rest.join('/')
  return (
    <main className="run-page">
      <div className="run-title">
        <h1>{`${line} / ${station}`}</h1>
        <PlantZone />
        <button
          className="tool-button"
          title={t.run.fullScreen}
          aria-label={t.run.fullScreen}
          onClick={() => void document.documentElement.requestFullscreen()}
        >
          <Maximize />
        </button>
        <a
          className="tool-button"
          title={t.run.leave}
          aria-label={t.run.leave}
          href={path`#stations/${line}/${station}`}
        >
          <X />
        </a>
      </div>
      <div className="banner" role="alert">
        <AlarmBar identity={user} only={{ line, station }} />
      </div>
      <RunScreen key={route.path} {...{ line, station }} />
    </main>
  )
}

/** It fills its parent. Give it a new key for another station. */
export function RunScreen(place: Place) {
  const { t, language } = useApp()
  const last = usePolled(() => loadLastPart(place), intervals.part, '')
  const shift = usePolled(() => loadShift(place), intervals.shift, '')
  const age = useElapsed(last.value?.asked ?? 0)
  const part = last.error || age > maxAnswerAge ? undefined : last.value?.part
  const state = stateOf(part, !last.value && !last.error)
  const frame = part?.frame
  const values = frame ? rankValues(asDecided(toReviewItem(frame)).regions) : []
  const ref = last.value?.part.frame?.judgements[0]?.recipe
  const recipes =
    usePolled(() => call('GET /v1/recipes'), intervals.recipes, ref?.digest).value?.recipes ?? []
  const originKey = JSON.stringify([frame?.id, part?.refusal])
  const origin = usePolled(
    async () => ({ key: originKey, result: await loadOrigin(part) }),
    intervals.origin,
    originKey,
  ).value
  const defectText = useDefectText()

  /** A brief explanation has only the first defect, and no remedy. */
  const explain = (result: Result, isBrief = false) => {
    const item = toReviewItem(result)
    const cause = causeOf(result)
    const groups = groupAlike(asDecided(item).defects).slice(0, isBrief ? 1 : shownDefects)
    if (groups.length > 0 && !(cause && item.verdict === 'UNDETERMINED')) {
      const describe = ([first, ...others]: CalledDefect[]) =>
        others.length > 0 && !isBrief
          ? t.run.andMore(defectText(item, first), others.length)
          : defectText(item, first)
      return distinct(groups.map(describe))
    }
    if (!cause) return item.verdict === 'REVIEW' ? t.lists.held : explainClean(item, t)
    return isBrief ? causeLabel(cause, t) : describeCause(cause, t, language)
  }
  /** Names the other station, and its defect. The remedy is not for this station's operator, and would not fit. */
  const explainOrigin = (stop: Stop) => {
    const label = capitalize(stopLabel(stop, t))
    const found = origin?.key === originKey ? origin.result : undefined
    const hasDefect = found && asDecided(toReviewItem(found)).defects.length > 0
    return hasDefect ? t.run.withDefect(label, explain(found, true)) : label
  }
  const explainReject = (result: Result) => {
    const stop = stopOf(result)
    const isGoodImage = result.effective?.verdict === 'VERDICT_PASS'
    return stop && isGoodImage ? capitalize(stopLabel(stop, t)) : explain(result, true)
  }
  const explainAnswer = () => {
    if (!part) return last.value ? t.run.noNode : (last.error ?? t.loading)
    if (part.ok) return ''
    if (part.problem?.code === 'SETUP') return t.run.setup
    const showsWhy = frame && frame.effective?.verdict !== 'VERDICT_PASS'
    const isAboutFrame = ['VERDICT', 'NOT_JUDGED'].includes(part.problem?.code ?? '')
    if (isAboutFrame && showsWhy) return explain(frame)
    if (part.refusal?.params.origin_station) return explainOrigin(part.refusal)
    return part.refusal
      ? describeProblem({ ...part.refusal, text: part.detail }, language).replaceAll('`', '')
      : formatProblem(part.problem, t)
  }
  const reason = explainAnswer()
  const awaitsReview =
    part?.problem?.code === 'VERDICT' && frame?.effective?.verdict === 'VERDICT_REVIEW'
  const isStoppedGoodImage = part?.refusal && frame?.effective?.verdict === 'VERDICT_PASS'
  const answers = {
    pass: t.verdicts.PASS,
    fail: isStoppedGoodImage ? t.stop.title : t.verdicts[awaitsReview ? 'REVIEW' : 'FAIL'],
    fault: t.run.fault,
    idle: '–',
  }
  const { total, rejects } = (!shift.error && shift.value) || {}
  const counts = [
    [t.run.total, total && partCount(total)],
    [t.run.goodHere, total?.parts.pass],
    [t.stop.title, total?.stopped],
  ] as const

  return (
    <section
      className="run-screen"
      aria-label={t.run.title}
      {...markStopped(isStoppedGoodImage ? part.refusal : undefined)}
    >
      <dl className="run-job">
        <dt>{t.product}</dt>
        <dd>{frame?.frame?.recipe.replace(noRecipe, '') || '–'}</dd>
        <dt>{t.lot}</dt>
        <dd>{frame?.frame?.lot || '–'}</dd>
      </dl>
      <div className="run-image">
        {hasImage(frame) ? (
          <LastImage
            key={frame.id}
            frame={frame}
            recipe={recipes.find((it) => it.ref.digest === ref?.digest)}
          />
        ) : (
          frame && <p>{t.run.noImage}</p>
        )}
      </div>
      {values.length > 0 && <RunValues values={values} />}
      <div className={`run-answer run-${state}`} title={last.error ?? reason}>
        <b data-testid="answer" translate="no">
          {answers[state]}
        </b>
        <p className={reason.length > longReason ? 'long' : undefined}>{reason}</p>
        <small>
          {frame && [part.serial, formatDateTime(frame.received!)].filter(Boolean).join(' · ')}
        </small>
      </div>
      <div className="run-rejects">
        <h2>{t.run.rejects}</h2>
        {rejects?.length === 0 && <p>{t.run.noRejects}</p>}
        <ul>
          {rejects?.map((result) => (
            <Reject key={result.id} result={result} reason={explainReject(result)} />
          ))}
        </ul>
      </div>
      <div className="run-counts">
        <h2>{t.run.shift}</h2>
        <dl>
          {counts.map(([term, n]) => (
            <div key={term}>
              <dt>{term}</dt>
              <dd>{n === undefined ? '–' : formatCount(n)}</dd>
            </div>
          ))}
        </dl>
      </div>
    </section>
  )
}

function Reject({ result, reason }: { result: Result; reason: string }) {
  const { language } = useApp()
  const item = toReviewItem(result)
  return (
    <li>
      <a href={href('results', { id: result.id })} title={reason}>
        <Thumbnail item={item} box={item.defects[0]?.box} width={256} />
        <b>{reason}</b>
        <span className="run-serial" translate="no">
          {result.frame?.serial}
        </span>
        <time>{formatTime(result.received!, language)}</time>
      </a>
    </li>
  )
}

function LastImage({ frame, recipe }: { frame: Result; recipe?: Recipe }) {
  const { t } = useApp()
  const { width, height } = frame.image!
  const pose = poseOf(frame) ?? identity
  const { regions, defects } = asDecided(toReviewItem(frame))
  const outlineOf = (name: string) =>
    recipe?.regions
      .find((region) => region.name === name)
      ?.polygon.map((corner) => toFrame(pose, corner))
      .map(({ x, y }) => `${x},${y}`)
      .join(' ')
  return (
    <>
      <img src={previewURL(frame.id, imageWidth)} alt={t.run.image} />
      <svg className="overlay" viewBox={`0 0 ${width} ${height}`} aria-hidden="true">
        {regions.map(({ name, verdict }) => (
          <polygon
            key={name}
            points={outlineOf(name)}
            className={`verdict-${parseVerdict(verdict)}`}
          />
        ))}
        {defects.map(({ box: { x1, y1, x2, y2 }, verdict }, i) => (
          <rect
            key={i}
            x={x1}
            y={y1}
            width={x2 - x1}
            height={y2 - y1}
            className={`verdict-${verdict}`}
          />
        ))}
      </svg>
    </>
  )
}
