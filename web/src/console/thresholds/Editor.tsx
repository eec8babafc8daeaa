import { useMemo, useState, type FormEvent } from 'react'
import { useApp } from '../../app/context.ts'
import { useRequest } from '../../ui/hooks.ts'
import { Refusal } from '../../ui/Refusal.tsx'
import { api } from './api.ts'
import { equalThresholds, neverReject, reaches, simulate, toYAML } from './outcome.ts'
import { OutcomeTable, risks } from './OutcomeTable.tsx'
import { ScoreChart } from './ScoreChart.tsx'
import type { GetScoresResponse, SaveThresholdsResponse, Thresholds } from '../../wire.gen.ts'

interface Props {
  report: GetScoresResponse
  reportAt: number
  operator: string
  canSave: boolean
  onSaved(response: SaveThresholdsResponse): void
}

/** The draft of one class. It belongs to one revision and model version: key it by both. */
export function Editor({ report, reportAt, operator, canSave, onSaved }: Props) {
  const { t } = useApp()
  const scores = report.classes[0]
  const { parts, proposal, weakestConfirmed } = scores
  const current = scores.current.thresholds
  const [draft, setDraft] = useState(current)
  const [reason, setReason] = useState('')
  const [accepted, setAccepted] = useState<Thresholds>()
  const [sent, setSent] = useState<Thresholds>()
  const { busy, error, held, run } = useRequest()
  const before = useMemo(() => simulate(parts, current, current), [parts, current])
  const after = useMemo(() => simulate(parts, current, draft), [parts, current, draft])
  const regressions = risks.flatMap((risk) =>
    after[risk].length > before[risk].length
      ? [`${t.thresholds.figure[risk]} +${after[risk].length - before[risk].length}`]
      : [],
  )
  if (after.pass.length < before.pass.length) {
    regressions.push(`${t.thresholds.figure.pass} −${before.pass.length - after.pass.length}`)
  }
  const missesConfirmed = !!weakestConfirmed && !reaches(weakestConfirmed.score, draft.reviewAt)
  if (missesConfirmed) {
    regressions.push(t.thresholds.confirmedPasses(weakestConfirmed.score.toFixed(2)))
  }
  // The gate replays the images, so it may object where the recorded scores show nothing.
  const gateObjects = held?.byRule === false && sent === draft
  if (gateObjects && !missesConfirmed) regressions.push(t.release.risk)
  const ready =
    !busy &&
    !equalThresholds(draft, current) &&
    reason.trim() !== '' &&
    (regressions.length === 0 || accepted === draft)
  const setAutoReject = (enabled: boolean) => {
    const rejectAt = Math.max(Math.min(current.rejectAt, 1), draft.reviewAt)
    setDraft({ ...draft, rejectAt: enabled ? rejectAt : neverReject })
  }
  const save = (event: FormEvent) => {
    event.preventDefault()
    setSent(draft)
    if (!missesConfirmed && !gateObjects) setAccepted(undefined) // a refusal needs its own consent
    run(async () =>
      onSaved(
        await api.save(
          report,
          draft,
          operator,
          reason,
          (missesConfirmed || gateObjects) && accepted === draft,
        ),
      ),
    )
  }
  return (
    <div className="editor">
      <div>
        <section aria-label={t.thresholds.scores}>
          <h2>{t.thresholds.scores}</h2>
          <ScoreChart
            parts={parts}
            current={current}
            draft={draft}
            reportAt={reportAt}
            onChange={setDraft}
          />
          <p className="muted">
            {t.thresholds.chartHint} {t.thresholds.floor(reportAt)}
          </p>
          <div className="controls">
            <label className="checkbox">
              <input
                type="checkbox"
                checked={draft.rejectAt !== neverReject}
                onChange={(event) => setAutoReject(event.target.checked)}
              />
              {t.thresholds.reject}
            </label>
            <span className="grow" />
            <button
              className="button-secondary"
              disabled={equalThresholds(draft, current)}
              onClick={() => setDraft(current)}
            >
              {t.thresholds.reset}
            </button>
            <button
              className="button-secondary"
              disabled={!proposal || equalThresholds(draft, proposal.thresholds)}
              onClick={() => setDraft(proposal!.thresholds)}
            >
              {t.thresholds.useProposal}
            </button>
          </div>
          <p className="muted">
            {proposal ? (
              <>
                {t.thresholds.proposal} <code>{toYAML(proposal.thresholds)}</code>
              </>
            ) : (
              t.thresholds.noProposal
            )}
          </p>
        </section>
        {report.history.length > 0 && (
          <section aria-label={t.thresholds.history}>
            <h2>{t.thresholds.history}</h2>
            <ul>
              {report.history.slice(0, 10).map((change, i) => (
                <li key={i} lang="en">
                  {change}
                </li>
              ))}
            </ul>
          </section>
        )}
      </div>
      <div>
        <section aria-label={t.thresholds.wouldHave(parts.length)}>
          <h2>{t.thresholds.wouldHave(parts.length)}</h2>
          <OutcomeTable current={before} draft={after} />
        </section>
        {canSave ? (
          <form onSubmit={save}>
            <label>
              {t.thresholds.reason}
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
                {t.thresholds.accept(regressions)}
              </label>
            )}
            {held && <Refusal held={held} message={error} />}
            {error && !held && (
              <p className="worse" role="alert">
                {error}
              </p>
            )}
            <button className="button-primary" disabled={!ready}>
              {busy ? t.thresholds.saving : t.thresholds.save}
            </button>
          </form>
        ) : (
          <section>
            <p>{t.thresholds.cannotSave(scores.class)}</p>
            <pre>{toYAML(draft)}</pre>
          </section>
        )}
      </div>
    </div>
  )
}
