import { useMemo, useState, type FormEvent, type ReactNode } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import type { Changed } from '../../problems/Warnings.tsx'
import { useRequest } from '../../ui/hooks.ts'
import { useShownSet } from '../collection/context.ts'
import { Refusal, useReleaseTexts } from '../products/Refusal.tsx'
import { RefusedError, staleStatus } from '../../api/http.ts'
import { longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { useAnswer } from '../products/try/useAnswer.ts'
import { Note } from '../ui/layout.tsx'
import { releaseWith, saveThresholds, type Report } from './api.ts'
import { newlyMissedImages } from './consent.ts'
import { SourceTable } from './SourceTable.tsx'
import { texts } from './i18n/index.ts'
import {
  countBySource,
  countFlagged,
  equalThresholds,
  isFairSample,
  neverReject,
  reaches,
  simulate,
} from './outcome.ts'
import { EscapeRates, OutcomeTable, risks } from './OutcomeTable.tsx'
import { ScoreChart } from './ScoreChart.tsx'
import type { ClassScores, Thresholds } from '../../wire.gen.ts'
import { useNeedsReason } from '../ui/useNeedsReason.ts'
import { useTexts } from '../ui/useTexts.ts'

interface Props {
  report: Report
  scores: ClassScores
  reportAt: number
  operator: string
  canSave: boolean
  onDraft(id: string): void
  onReleased(changed: Changed): void
  /** Says where the scores come from. It is folded away with the other explanations of the chart. */
  children: ReactNode
}

/** The node is asked when a line has rested for so long. Milliseconds. */
const draggingPause = 400

/** Says what the next learning will keep of a threshold. A failure shows when the engineer saves. */
function ReviewShare({
  report,
  scores,
  operator,
  thresholds,
}: Pick<Props, 'report' | 'scores' | 'operator'> & { thresholds: Thresholds }) {
  const text = useTexts(texts)
  const change = { class: scores.class, thresholds, by: operator, reason: 'dry run', dryRun: true }
  const ask = (signal: AbortSignal) => saveThresholds(report, change, signal)
  const { value, pending } = useAnswer(
    useMemo(() => ask, [report, thresholds]),
    draggingPause,
  )
  if (pending || !value) return null
  const { reviewShare, shareParts, shareUndecided, marginNotKept } = value
  if (reviewShare === 0) return null
  const kept = marginNotKept
    ? text.marginNotKept(shareParts)
    : text.keepsShare(Number((100 * reviewShare).toFixed(1)), shareParts)
  if (!marginNotKept && !shareUndecided) return <p className="muted">{kept}</p>
  return (
    <Note tone="warning">
      {kept} {shareUndecided > 0 && text.undecidedCountAsGood(shareUndecided)}
    </Note>
  )
}

function Counts({
  scores: { parts, current },
  at,
  children,
}: {
  scores: ClassScores
  at: Thresholds
  children: ReactNode
}) {
  const text = useTexts(texts)
  const counts = countBySource(parts, at)
  const before = equalThresholds(at, current.thresholds)
    ? undefined
    : countBySource(parts, current.thresholds)
  const undecided = parts.filter(({ truth }) => truth === 'TRUTH_UNDECIDED')
  return (
    parts.length > 0 && (
      <section aria-label={text.atThreshold}>
        <h2>{text.atThreshold}</h2>
        <SourceTable label={text.atThreshold} {...{ counts, before }} />
        {undecided.length > 0 && (
          <p>{text.undecided(countFlagged(undecided, at), undecided.length)}</p>
        )}
        <Fold title={text.details}>
          {counts.some(isFairSample) && (
            <>
              <SourceTable label={text.limits} counts={counts.filter(isFairSample)} withLimits />
              <p className="muted">{text.limitHint}</p>
            </>
          )}
          {children}
        </Fold>
      </section>
    )
  )
}

/** The thresholds of one class. A newer report keeps what was typed, but new risks need a new consent. */
export function Editor({
  report,
  scores,
  reportAt,
  operator,
  canSave,
  onDraft,
  onReleased,
  children,
}: Props) {
  const text = useTexts(texts)
  const release = useReleaseTexts()
  const { entries } = useShownSet()
  const { parts, proposal, weakestConfirmed } = scores
  const current = scores.current.thresholds
  const [edited, setDraft] = useState<Thresholds>()
  const draft = edited ?? current
  const [reason, setReason] = useState('')
  const needsReason = useNeedsReason(report.recipe.name)
  const [accepted, setAccepted] = useState<Thresholds>()
  const [sent, setSent] = useState<Thresholds>()
  const { t } = useApp()
  const { busy, error, gateError, run } = useRequest()
  const before = useMemo(() => simulate(parts, current, current), [parts, current])
  const after = useMemo(() => simulate(parts, current, draft), [parts, current, draft])
  const regressions = risks.flatMap((risk) =>
    after[risk].length > before[risk].length
      ? [`${text.figure[risk]} +${after[risk].length - before[risk].length}`]
      : [],
  )
  if (after.pass.length < before.pass.length) {
    regressions.push(`${text.figure.pass} −${before.pass.length - after.pass.length}`)
  }
  const missesConfirmed = !!weakestConfirmed && !reaches(weakestConfirmed.score, draft.reviewAt)
  if (missesConfirmed) {
    regressions.push(text.confirmedPasses(weakestConfirmed.score.toFixed(2)))
  }
  // The report also reloads in the background, which must not withdraw a consent to the same risks.
  const terms = JSON.stringify([report.recipe, report.draft, regressions])
  const [weighed, setWeighed] = useState(terms)
  if (weighed !== terms) {
    setWeighed(terms)
    setAccepted(undefined)
  }
  // The gate replays the images, so it may object where the recorded scores show nothing.
  const gateObjects = !report.draft && gateError?.byRule === false && sent === draft
  if (gateObjects && !missesConfirmed) regressions.push(release.risk)
  const isMoved = !equalThresholds(draft, current)
  const ready =
    !busy &&
    (isMoved || !!report.draft) &&
    (reason.trim() !== '' || (!needsReason && regressions.length === 0)) &&
    (regressions.length === 0 || accepted === draft)
  const leftOut = (['otherModel', 'otherSettings', 'notJudged'] as const).flatMap((reason) =>
    report[reason] ? [text[reason](report[reason])] : [],
  )
  const setAutoReject = (enabled: boolean) => {
    const start = current.rejectAt === neverReject && proposal ? proposal.thresholds : current
    const rejectAt = Math.max(Math.min(start.rejectAt, 1), draft.reviewAt)
    setDraft({ ...draft, rejectAt: enabled ? rejectAt : neverReject })
  }
  const save = (event: FormEvent) => {
    event.preventDefault()
    setSent(draft)
    const change = { class: scores.class, thresholds: draft, by: operator, reason }
    const missed = accepted === draft ? newlyMissedImages(entries, before, after) : []
    const acceptsAny = (missesConfirmed || gateObjects) && accepted === draft
    const send = async () => {
      if (!report.draft) {
        return releaseWith(acceptsAny ? 'any' : missed, (waiver) =>
          saveThresholds(report, { ...change, ...waiver }),
        )
      }
      // A draft changes more than this chart shows, so only the draft's own page can accept any other objection.
      const id = isMoved ? (await saveThresholds(report, change)).draft : report.draft
      onDraft(id)
      return longCall('POST /v1/drafts/{id}/release', {
        path: { id },
        body: { by: operator, reason, accept: missed },
      })
    }
    run(() =>
      send().then(onReleased, (refusal: unknown) => {
        if (!acceptsAny) setAccepted(undefined) // another objection needs its own consent
        const isStale = refusal instanceof RefusedError && refusal.status === staleStatus
        throw isStale && !refusal.gateError ? new Error(t.errors.ABORTED) : refusal
      }),
    )
  }
  return (
    <div className="editor">
      <div>
        <section aria-label={text.title}>
          <h2>{text.title}</h2>
          <ScoreChart
            parts={parts}
            current={current}
            draft={draft}
            reportAt={reportAt}
            onChange={setDraft}
          />
          {leftOut.length > 0 && <p className="muted">{text.leftOut(leftOut)}</p>}
          <div className="controls">
            <label className="checkbox">
              <input
                type="checkbox"
                checked={draft.rejectAt !== neverReject}
                onChange={(event) => setAutoReject(event.target.checked)}
              />
              {text.reject}
            </label>
            <span className="grow" />
            <button
              className="button-secondary"
              disabled={!isMoved}
              onClick={() => setDraft(undefined)}
            >
              {text.reset}
            </button>
            {proposal && (
              <button
                className="button-secondary"
                disabled={equalThresholds(draft, proposal.thresholds)}
                onClick={() => setDraft(proposal.thresholds)}
              >
                {text.useProposal}
              </button>
            )}
          </div>
          <Fold title={text.about}>
            <p>
              {text.chartHint} {text.floor(reportAt)}
            </p>
            <p>
              {proposal ? text.proposal(proposal.thresholds.reviewAt) : text.noProposal}{' '}
              {proposal &&
                proposal.thresholds.rejectAt !== neverReject &&
                text.proposedFail(proposal.thresholds.rejectAt)}
            </p>
            {children}
          </Fold>
        </section>
      </div>
      <div>
        <Counts scores={scores} at={draft}>
          <b>{text.wouldHave(parts.length)}</b>
          <OutcomeTable current={before} draft={after} />
          <EscapeRates scores={scores} />
        </Counts>
        {canSave && (isMoved || report.draft) && (
          <form onSubmit={save}>
            <label>
              {text.reason}
              <input
                value={reason}
                maxLength={160}
                onChange={(event) => setReason(event.target.value)}
              />
            </label>
            {regressions.length > 0 && (
              <label className="checkbox worse">
                <input
                  type="checkbox"
                  checked={accepted === draft}
                  onChange={(event) => setAccepted(event.target.checked ? draft : undefined)}
                />
                {text.accept(regressions)}
              </label>
            )}
            {gateError && (
              <Refusal recipe={report.recipe.name} gateError={gateError} message={error} />
            )}
            {error && !gateError && (
              <p className="worse" role="alert">
                {error}
              </p>
            )}
            <button className="button-primary" disabled={!ready}>
              {busy ? text.saving : text[report.draft ? 'releaseDraft' : 'save']}
            </button>
            {draft.reviewAt !== current.reviewAt && (
              <ReviewShare {...{ report, scores, operator }} thresholds={draft} />
            )}
          </form>
        )}
        {!canSave && <Note tone="neutral">{text.cannotSave}</Note>}
      </div>
    </div>
  )
}
