// One replay: its progress, and then its report.
import { useEffect, useRef, useState } from 'react'
import { NodeText } from '../../problems/NodeText.tsx'
import { ProductVersion } from '../../ui/ProductVersion.tsx'
import { shortName } from '../../api/enums.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { Fold } from '../../ui/Fold.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type {
  Rate,
  Recipe,
  Replay,
  ReplayComparison,
  ReplayLatency,
  ReplayReport,
  ReplayScore,
} from '../../wire.gen.ts'
import { MistakeCounts } from '../collection/MistakeCounts.tsx'
import { Card, ErrorText, Loaded, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import type { User } from './api.ts'
import { texts } from './i18n/index.ts'
import { Button } from './parts.tsx'
import { ReplayImages } from './ReplayImages.tsx'

const tones = { running: 'warning', done: 'good', failed: 'bad', cancelled: 'neutral' } as const

export function ReplayStatus({ replay }: { replay: Replay }) {
  const state = shortName(replay.state, 'REPLAY_STATE_')
  return <Status tone={tones[state]}>{useTexts(texts).replays.states[state]}</Status>
}

/** Returns a function that names the images of a replay. */
export function useSourceOf() {
  const text = useTexts(texts)
  return ({ testSet, live, filter }: Replay) => {
    if (testSet) return text.replays.onSet(testSet)
    const range = [filter?.from, filter?.to].map((at) => (at ? formatDateTime(at) : '…'))
    const limits = (['lot', 'line', 'station'] as const).flatMap((name) =>
      filter?.[name] ? [`${text.frames[name]} ${filter[name]}`] : [],
    )
    const source = live ? text.replays.sources.live : text.replays.sources.recorded
    return [source, ...(!live && filter?.from ? [range.join(' – ')] : []), ...limits].join(' · ')
  }
}

const percent = (share: number) => (100 * share).toFixed(1)
const milliseconds = (duration: string | null) => (1000 * parseFloat(duration ?? '0')).toFixed(1)

function RateCell({ rate }: { rate: Rate }) {
  const text = useTexts(texts).report
  if (rate.of === 0) return '–'
  return (
    <span className="versions-stamp">
      <b>{text.rate(rate.count, rate.of, percent(rate.value))}</b>
      <span className="muted">{text.interval(percent(rate.low), percent(rate.high))}</span>
    </span>
  )
}

interface Side {
  title: string
  score: ReplayScore
  latency?: ReplayLatency
}

function Scores(props: { replay: Replay; of: ReplayComparison; title: string; timed?: boolean }) {
  const { replay, of, title, timed } = props
  const { baseline, report } = replay
  const all = useTexts(texts)
  const text = all.report
  if (of.good + of.defective + of.undecided === 0) return null
  const sides: Side[] = [
    {
      title: replay.draftId ? text.draft : text.again,
      score: of.draft,
      latency: report?.draftLatency,
    },
  ]
  if (baseline) {
    sides.unshift({ title: text.baseline, score: of.baseline, latency: report?.baselineLatency })
  }
  const rateColumn = (rate: 'escapes' | 'falseCalls') =>
    sides.some((it) => it.score[rate].of > 0)
      ? [{ title: text[rate], cell: (it: Side) => <RateCell rate={it.score[rate]} /> }]
      : []
  const time = ({ latency }: Side) =>
    latency?.images ? (
      <span className="versions-stamp">
        <b>{text.times(milliseconds(latency.p50), milliseconds(latency.p99))}</b>
        <span className="muted">{text.overBudget(latency.overBudget, latency.images)}</span>
      </span>
    ) : (
      '–'
    )
  return (
    <>
      <p>
        <b>{title}</b>{' '}
        <span className="muted">{text.truths(of.defective, of.good, of.undecided)}</span>
      </p>
      <Table
        label={title}
        rows={sides}
        keyOf={(it) => it.title}
        empty=""
        columns={[
          {
            title: all.replays.judgeWith,
            cell: (it) =>
              baseline && it === sides[0] ? (
                <ProductVersion
                  recipe={baseline.recipe}
                  model={baseline.model}
                  at={replay.startedAt}
                />
              ) : (
                it.title
              ),
          },
          ...rateColumn('escapes'),
          ...rateColumn('falseCalls'),
          ...(timed ? [{ title: text.time, cell: time }] : []),
          ...(sides.some((it) => it.score.refused > 0)
            ? [{ title: text.refused, cell: (it: Side) => it.score.refused }]
            : []),
          // For labelled images, this column would only repeat the mistakes.
          ...(of.undecided > 0
            ? [{ title: text.passed, cell: (it: Side) => it.score.passed }]
            : []),
        ]}
      />
    </>
  )
}

const mistakesOf = (
  { all, learned, fittedImages, badParts, badObjects }: ReplayReport,
  side: 'draft' | 'baseline',
) => ({
  bad: badParts - all[side].refused,
  refusedBad: all[side].refused,
  badObjects,
  ofObjects: badObjects > 0,
  missed: all[side].missed,
  good: all[side].falseCalls.of,
  falseCalls: all[side].falseCalls.count,
  fitted: fittedImages,
  taught: learned.good + learned.defective,
})

interface ReportProps {
  replay: Replay
  report: ReplayReport
  withCounts: boolean
}

function Report({ replay, report, withCounts }: ReportProps) {
  const text = useTexts(texts).report
  const { images, missing, unjudged, changed, lost, unseen, learned } = report
  if (images === 0) return <p>{replay.testSet ? text.emptySet : text.noFrames}</p>
  const hasLearned = learned.good + learned.defective + learned.undecided > 0
  const hasUnseen = unseen.good + unseen.defective + unseen.undecided > 0
  const figure = (title: string, value: number | string, className?: string) => (
    <div>
      <dt className="muted">{title}</dt>
      <dd className={className}>{value}</dd>
    </div>
  )
  return (
    <>
      {withCounts && (
        <p className="draft-mistakes">
          <MistakeCounts
            now={mistakesOf(report, 'draft')}
            before={replay.baseline ? mistakesOf(report, 'baseline') : undefined}
          />
        </p>
      )}
      <dl>
        {figure(text.judged, `${images - missing - unjudged} / ${images}`)}
        {figure(text.changed, changed)}
        {report.changedClassOnly > 0 && figure(text.changedClassOnly, report.changedClassOnly)}
        {figure(text.lost, report.all.defective > 0 ? lost : '–', lost > 0 ? 'error' : undefined)}
        {replay.skipped > 0 && figure(text.skipped, replay.skipped)}
      </dl>
      {missing + unjudged > 0 && <Note tone="warning">{text.gaps(missing, unjudged)}</Note>}
      <Fold title={text.details}>
        <Scores replay={replay} of={unseen} title={hasLearned ? text.unseen : text.images} timed />
        <Scores replay={replay} of={learned} title={text.learned} timed={!hasUnseen} />
        {report.all.draft.escapes.of === 0 && <p className="muted">{text.noIndependent}</p>}
      </Fold>
    </>
  )
}

function Progress({ replay }: { replay: Replay }) {
  const text = useTexts(texts).replays
  const { done, total, listed, live } = replay
  if (live) return <p>{text.liveProgress(done)}</p>
  return (
    <label className="versions-progress">
      {listed ? text.progress(done, total) : text.listing(total)}
      <progress max={total || 1} value={listed ? done : undefined} />
    </label>
  )
}

interface Props {
  id: string
  user: User
  /** It names the classes. */
  recipe?: Recipe
  /** Scrolls to it. */
  reveal: boolean
  /** The mistakes on this test set already stand above the report, which then does not repeat them. */
  countedSet?: string
  onEnded(): void
}

export function ReplayView({ id, user, recipe, reveal, countedSet, onEnded }: Props) {
  const text = useTexts(texts)
  const sourceOf = useSourceOf()
  const [interval, setPollInterval] = useState(1000)
  const resource = useResource(apiURL('/v1/replays/{id}', { path: { id } }), interval)
  const stopping = useRequest()
  const replay = resource.value?.replay
  const running = replay?.state === 'REPLAY_STATE_RUNNING'
  useEffect(() => {
    if (!replay) return
    if (!running) onEnded()
    // The node computes the report of a live replay anew for each request.
    if (!running || replay.live) setPollInterval(running ? 10_000 : 60_000)
  }, [replay?.state])

  const anchor = useRef<HTMLDivElement>(null)
  useEffect(() => {
    if (reveal && replay) anchor.current?.scrollIntoView({ block: 'nearest' })
  }, [reveal, Boolean(replay)])

  const stop = () =>
    stopping.run(async () => {
      await longCall('POST /v1/replays/{id}/cancel', { path: { id }, body: { by: user.by } })
      resource.reload()
    })
  const actions = replay && (
    <>
      <ReplayStatus replay={replay} />
      {running && user.canChange && (
        <Button disabled={stopping.busy} onClick={stop}>
          {replay.live ? text.replays.stop : text.replays.cancel}
        </Button>
      )}
    </>
  )
  return (
    <div ref={anchor}>
      <Card title={text.replays.name(id)} actions={actions}>
        <Loaded from={resource}>
          {({ replay }) => (
            <>
              <p className="muted">{sourceOf(replay)}</p>
              {running && <Progress replay={replay} />}
              {replay.detail && (
                <p>
                  <NodeText>{replay.detail}</NodeText>
                </p>
              )}
              {replay.report && (
                <Report
                  replay={replay}
                  report={replay.report}
                  withCounts={replay.testSet !== countedSet}
                />
              )}
              {replay.report && replay.report.images > 0 && (
                <ReplayImages replay={replay} report={replay.report} recipe={recipe} />
              )}
            </>
          )}
        </Loaded>
        <ErrorText error={stopping.error} />
      </Card>
    </div>
  )
}
