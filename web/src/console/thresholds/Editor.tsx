import { useMemo, useState, type FormEvent } from 'react'
import { useRequest } from '../../ui/hooks.ts'
import { Refusal, useReleaseTexts } from '../products/Refusal.tsx'
import { api } from './api.ts'
import { texts } from './i18n/index.ts'
import { equalThresholds, neverReject, reaches, simulate, toYAML } from './outcome.ts'
import { EscapeRates, OutcomeTable, risks } from './OutcomeTable.tsx'
import { ScoreChart } from './ScoreChart.tsx'
import type { GetScoresResponse, SaveThresholdsResponse, Thresholds } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'

interface Props {
  report: GetScoresResponse
  reportAt: number
  operator: string
  canSave: boolean
  onSaved(response: SaveThresholdsResponse): void
}

/** The draft of one class. A newer report keeps what was typed, but asks again for consent to its risks. */
export function Editor({ report, reportAt, operator, canSave, onSaved }: Props) {
  const text = useTexts(texts)
  const release = useReleaseTexts()
  const scores = report.classes[0]
  const { parts, proposal, weakestConfirmed } = scores
  const current = scores.current.thresholds
  const [edited, setDraft] = useState<Thresholds>()
  const draft = edited ?? current
  const [reason, setReason] = useState('')
  const [accepted, setAccepted] = useState<Thresholds>()
  const [sent, setSent] = useState<Thresholds>()
  const [weighed, setWeighed] = useState(report)
  if (weighed !== report) {
    setWeighed(report)
    setAccepted(undefined)
  }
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
  // The gate replays the images, so it may object where the recorded scores show nothing.
  const gateObjects = gateError?.byRule === false && sent === draft
  if (gateObjects && !missesConfirmed) regressions.push(release.risk)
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
        <section aria-label={text.scores}>
          <h2>{text.scores}</h2>
          <ScoreChart
            parts={parts}
            current={current}
            draft={draft}
            reportAt={reportAt}
            onChange={setDraft}
          />
          <p className="muted">
            {text.chartHint} {text.floor(reportAt)}
          </p>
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
              disabled={equalThresholds(draft, current)}
              onClick={() => setDraft(undefined)}
            >
              {text.reset}
            </button>
            <button
              className="button-secondary"
              disabled={!proposal || equalThresholds(draft, proposal.thresholds)}
              onClick={() => setDraft(proposal!.thresholds)}
            >
              {text.useProposal}
            </button>
          </div>
          <p className="muted">
            {proposal ? (
              <>
                {text.proposal} <code>{toYAML(proposal.thresholds)}</code>
              </>
            ) : (
              text.noProposal
            )}
          </p>
        </section>
        {report.history.length > 0 && (
          <section aria-label={text.history}>
            <h2>{text.history}</h2>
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
        <section aria-label={text.wouldHave(parts.length)}>
          <h2>{text.wouldHave(parts.length)}</h2>
          <OutcomeTable current={before} draft={after} />
          <EscapeRates scores={scores} />
        </section>
        {canSave ? (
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
              {busy ? text.saving : text.save}
            </button>
          </form>
        ) : (
          <section>
            <p>{text.cannotSave(scores.class)}</p>
            <pre>{toYAML(draft)}</pre>
          </section>
        )}
      </div>
    </div>
  )
}
