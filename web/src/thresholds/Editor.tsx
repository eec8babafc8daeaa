import { useMemo, useState, type FormEvent } from 'react'
import { useRequest } from '../ui/hooks.ts'
import { api, type Report, type Saved } from './api.ts'
import { Chart } from './ScoreChart.tsx'
import { Figures, risks } from './OutcomeTable.tsx'
import { asYAML, never, outcome, reaches, same, type Thresholds } from './outcome.ts'
import { useText } from './text.ts'

interface Props {
  report: Report
  lowest: number
  who: string
  maySave: boolean
  onSaved(s: Saved): void
}

/** The draft of one class. It belongs to one revision and model version: key it by both. */
export function Editor({ report, lowest, who, maySave, onSaved }: Props) {
  const x = useText(),
    [
      {
        parts,
        current: { thresholds: now },
        proposal,
        weakestConfirmed,
        class: name,
      },
    ] = report.classes
  const [draft, setDraft] = useState(now),
    [reason, setReason] = useState(''),
    [accepted, setAccepted] = useState<Thresholds>()
  const { busy, error, run } = useRequest()
  const before = useMemo(() => outcome(parts, now, now), [parts, now]),
    after = useMemo(() => outcome(parts, now, draft), [parts, now, draft])
  const worse = risks.flatMap((r) =>
    after[r].length > before[r].length
      ? [`${x.figure[r]} +${after[r].length - before[r].length}`]
      : [],
  )
  if (after.pass.length < before.pass.length)
    worse.push(`${x.figure.pass} −${before.pass.length - after.pass.length}`)
  const missesConfirmed = !!weakestConfirmed && !reaches(weakestConfirmed.score, draft.reviewAt)
  if (missesConfirmed) worse.push(x.confirmedPasses(weakestConfirmed.score.toFixed(2)))
  const ready =
    !busy && !same(draft, now) && reason.trim() !== '' && (worse.length === 0 || accepted === draft)
  const save = (e: FormEvent) => {
    e.preventDefault()
    run(async () =>
      onSaved(await api.save(report, draft, who, reason, missesConfirmed && accepted === draft)),
    )
  }
  return (
    <div className="editor">
      <div>
        <section aria-label={x.scores}>
          <h2>{x.scores}</h2>
          <Chart parts={parts} now={now} draft={draft} lowest={lowest} onChange={setDraft} />
          <p className="dim">
            {x.howTo} {x.floor(lowest)}
          </p>
          <div className="controls">
            <label className="check">
              <input
                type="checkbox"
                checked={draft.rejectAt !== never}
                onChange={(e) =>
                  setDraft({
                    ...draft,
                    rejectAt: e.target.checked
                      ? Math.max(Math.min(now.rejectAt, 1), draft.reviewAt)
                      : never,
                  })
                }
              />
              {x.reject}
            </label>
            <span className="grow" />
            <button className="plain" disabled={same(draft, now)} onClick={() => setDraft(now)}>
              {x.reset}
            </button>
            <button
              className="plain"
              disabled={!proposal || same(draft, proposal.thresholds)}
              onClick={() => setDraft(proposal!.thresholds)}
            >
              {x.useProposal}
            </button>
          </div>
          <p className="dim">
            {proposal ? (
              <>
                {x.proposal} <code>{asYAML(proposal.thresholds)}</code>
              </>
            ) : (
              x.noProposal
            )}
          </p>
        </section>
        {report.history.length > 0 && (
          <section aria-label={x.history}>
            <h2>{x.history}</h2>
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
        <section aria-label={x.wouldHave(parts.length)}>
          <h2>{x.wouldHave(parts.length)}</h2>
          <Figures now={before} draft={after} />
        </section>
        {maySave ? (
          <form onSubmit={save}>
            <label>
              {x.reason}
              <input value={reason} maxLength={160} onChange={(e) => setReason(e.target.value)} />
            </label>
            {worse.length > 0 && (
              <label className="check worse">
                <input
                  type="checkbox"
                  checked={accepted === draft}
                  onChange={(e) => setAccepted(e.target.checked ? draft : undefined)}
                />
                {x.accept(worse)}
              </label>
            )}
            {error && (
              <p className="worse" role="alert">
                {error}
              </p>
            )}
            <button className="go" disabled={!ready}>
              {busy ? x.saving : x.save}
            </button>
          </form>
        ) : (
          <section>
            <p>{x.mayNot(name)}</p>
            <pre>{asYAML(draft)}</pre>
          </section>
        )}
      </div>
    </div>
  )
}
