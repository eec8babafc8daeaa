import { useState, type ReactNode } from 'react'
import { inPageWords } from '../../../problems/pageWords.ts'
import { Fold } from '../../../ui/Fold.tsx'
import { shortName } from '../../../api/enums.ts'
import { previewURL } from '../../../api/images.ts'
import { href } from '../../../app/route.ts'
import { ChangeWarnings, type Changed } from '../../../problems/Warnings.tsx'
import type { Verdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { useRequest } from '../../../ui/hooks.ts'
import { QueuedImage } from '../../../ui/QueuedImage.tsx'
import type {
  ImageLabel,
  LearningReport,
  Product,
  Thresholds,
  VersionScore,
} from '../../../wire.gen.ts'
import { Steps } from '../../ui/Steps.tsx'
import { Refusal, useReleaseTexts } from '../Refusal.tsx'
import { api } from './api.ts'
import { texts } from './i18n/index.ts'
import { RateTable } from './Rates.tsx'
import { useTexts } from '../../ui/useTexts.ts'

export function Learning({
  product,
  operator,
  onChanged,
  isOneOfSeveral,
  children,
}: {
  product: Product
  operator: string
  onChanged(): void
  /** The product has several taught models, so the card names its own. */
  isOneOfSeveral: boolean
  children: ReactNode
}) {
  const text = useTexts(texts)
  const release = useReleaseTexts()
  const request = useRequest()
  const { name, version } = product.model
  const [ownReport, setOwnReport] = useState<LearningReport>()
  const [activated, setActivated] = useState('')
  const [reason, setReason] = useState('')
  const report = ownReport?.base === version ? ownReport : product.proposal
  const [changed, setChanged] = useState<Changed>()
  const [learning, setLearning] = useState(false)
  const learn = () =>
    request.run(async ({ signal }) => {
      setActivated('')
      setLearning(true)
      setOwnReport(await api.learn(name, operator, signal).finally(() => setLearning(false)))
      onChanged()
    })
  const activate = (candidate: string, override?: string) =>
    request.run(async () => {
      const { activation } = await api.activate(name, candidate, operator, override)
      setChanged(activation)
      setActivated(candidate)
      onChanged()
    })
  return (
    <section className="card learning">
      <h2>{text.learning}</h2>
      {isOneOfSeveral && <b>{name}</b>}
      <ChangeWarnings of={changed} />
      <div className="choices">
        <p>{text.decisions(product.newDecisions.good, product.newDecisions.defective)}</p>
        <button className="button-secondary" disabled={request.busy} onClick={learn}>
          {text.learn}
        </button>
      </div>
      {product.retracted > 0 && <p className="hint">{text.retractedNow(product.retracted)}</p>}
      {learning && <Steps steps={[text.step]} at={0} onCancel={request.cancel} />}
      <p role="status">
        {request.busy ? (
          text.working
        ) : (
          <LearningStatus report={report} activated={activated === version} />
        )}
      </p>
      {report && (
        <>
          <NextStep report={report} />
          {report.inReview > 0 && <p className="hint">{text.inReview(report.inReview)}</p>}
          {report.expected && (
            <>
              {!report.expected.escapes.of && <p className="hint">{text.findEscapes}</p>}
              <Comparison report={report} />
              <Candidate report={report} />
            </>
          )}
          {report.disputed + report.unusable + report.retracted > 0 && (
            <p className="muted">
              {text.unused(report.disputed, report.unusable, report.retracted)}
            </p>
          )}
          {report.version && !report.candidate.found && <p className="hint">{text.noDefects}</p>}
          {report.version && (
            <button
              className="button-primary"
              disabled={request.busy || activated === report.version}
              onClick={() => activate(report.version)}
            >
              {text.activate}
            </button>
          )}
        </>
      )}
      {request.gateError ? (
        <Refusal
          recipe={product.recipes[0]}
          gateError={request.gateError}
          message={request.error}
        />
      ) : (
        <p className="error" role="alert">
          {request.error}
        </p>
      )}
      {report && request.gateError?.byRule === false && (
        <div className="choices">
          <label>
            {release.reason}
            <input
              value={reason}
              maxLength={160}
              onChange={(event) => setReason(event.target.value)}
            />
          </label>
          <button
            className="button-secondary"
            disabled={reason.trim() === ''}
            onClick={() => activate(report.version, reason)}
          >
            {release.activateAnyway}
          </button>
        </div>
      )}
      {children}
    </section>
  )
}

function LearningStatus({
  report,
  activated,
}: {
  report?: LearningReport | null
  activated: boolean
}) {
  const text = useTexts(texts)
  if (activated) {
    return <VerdictBadge verdict="PASS">{text.activated}</VerdictBadge>
  }
  return (
    report && (
      <VerdictBadge verdict={verdictOf(report)}>
        {text.outcome[shortName(report.outcome, 'LEARNING_OUTCOME_')]}
      </VerdictBadge>
    )
  )
}

function NextStep({ report }: { report: LearningReport }) {
  const text = useTexts(texts)
  return <p>{text.next[shortName(report.outcome, 'LEARNING_OUTCOME_')]}</p>
}

function verdictOf(report: LearningReport): Verdict {
  if (report.outcome === 'LEARNING_OUTCOME_TRADE_OFF') return 'REVIEW'
  if (report.version) return 'PASS'
  return report.lost.length > 0 ? 'FAIL' : 'REVIEW'
}

function trendClass(gain: number): string {
  if (gain === 0) return ''
  return gain > 0 ? 'better' : 'worse'
}

function Comparison({ report }: { report: LearningReport }) {
  const text = useTexts(texts)
  const outOf = (all: number) => (n: number) => (all ? text.outOf(n, all) : '–')
  const rows: [Exclude<keyof VersionScore, 'parts'>, (n: number, parts: number) => string][] = [
    ['falseCalls', outOf(report.heldOut.good)],
    ['missed', outOf(report.heldOut.defective)],
    ['found', outOf(report.confirmed)],
    ['passedCalled', outOf(report.passed)],
    ['callRate', (rate, parts) => (parts ? `${Math.round(100 * rate)} %` : '–')],
  ]
  return (
    <>
      <table>
        <thead>
          <tr>
            <th>{text.measure}</th>
            <th>{text.active}</th>
            <th>{text.candidate}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(([key, show]) => {
            const gain = (report.active[key] - report.candidate[key]) * (key === 'found' ? -1 : 1)
            // Calls on undecided parts may be right, so more of them are neither better nor worse.
            const undecided = key === 'passedCalled' || key === 'callRate'
            return (
              <tr key={key}>
                <th scope="row">{text[key]}</th>
                <td>{show(report.active[key], report.active.parts)}</td>
                <td className={undecided ? '' : trendClass(gain)}>
                  {show(report.candidate[key], report.candidate.parts)}
                </td>
              </tr>
            )
          })}
        </tbody>
      </table>
      {report.lost.length > 0 && <Frames labels={report.lost.slice(0, 8)} alt={text.lost} />}
      {report.outliers.length > 0 && (
        <>
          <p className="hint">{text.outliers(report.outliers.length)}</p>
          <Frames labels={report.outliers} alt={text.outlier} />
        </>
      )}
      {report.doubtful.length > 0 && (
        <>
          <p className="hint">{text.doubtful}</p>
          <Frames labels={report.doubtful} alt={text.doubtfulImage} />
        </>
      )}
    </>
  )
}

/** What the candidate has learned, and what its activation changes. */
function Candidate({ report }: { report: LearningReport }) {
  const text = useTexts(texts)
  const facts = [
    text.added(report.added.good, report.added.defective, report.operators.join(', ')),
    report.classifier && text.hasClassifier,
    report.classes.length > 0 && text.namesClasses(report.classes.join(', ')),
    text.threshold(report.threshold.toFixed(2)),
    text.reviewShare(Number((100 * report.reviewShare).toFixed(1)), report.lineParts),
  ]
  const callsFewer = report.lineParts > 0 && report.candidate.callRate < report.active.callRate
  // A fail threshold above 1 means never.
  const describe = ({ reviewAt, rejectAt }: Thresholds) =>
    rejectAt > 1 ? text.reviewAt(reviewAt) : text.reviewAndFailAt(reviewAt, rejectAt)
  const changes = report.changes.map(({ recipe, class: name, widen, from, to }) => {
    const rule = (widen ? `${name} → *` : name).replace('*', text.allDefects)
    return text.change(recipe, rule, describe(to), describe(from))
  })
  return (
    <>
      <Fold title={text.details}>
        <RateTable
          title={text.expected}
          rates={report.expected!}
          seen={(rate) => text.outOf(rate.count, rate.of)}
        />
        <p>{text.onlyIndependent}</p>
        <p>{facts.filter(Boolean).join(' ')}</p>
      </Fold>
      {callsFewer && <p className="hint">{text.callsFewer}</p>}
      {[...report.notes.map((it) => inPageWords(it)), ...(report.version ? changes : [])].map(
        (note) => (
          <p key={note} className="hint">
            {note}
          </p>
        ),
      )}
    </>
  )
}

/** Each image of a result links to it, so that its decision can be changed. */
function Frames({ labels, alt }: { labels: ImageLabel[]; alt: string }) {
  const text = useTexts(texts)
  return (
    <ul className="tiles">
      {labels.map(({ result, name, defective, score }, i) => (
        <li key={i}>
          {result ? (
            <a href={href('results', { id: result })}>
              <QueuedImage lazy src={previewURL(result, 320)} alt={alt} title={result} />
            </a>
          ) : (
            <span className="file-name">{name}</span>
          )}
          <span className="caption">
            <span>{defective ? text.defective : text.good}</span>
            <b>{score.toFixed(2)}</b>
          </span>
        </li>
      ))}
    </ul>
  )
}
