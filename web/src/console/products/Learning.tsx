import { useState } from 'react'
import { shortName } from '../../api/enums.ts'
import { previewURL } from '../../api/images.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import type { Verdict } from '../../state/item.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import { useRequest } from '../../ui/hooks.ts'
import { Refusal } from '../../ui/Refusal.tsx'
import type {
  ImageLabel,
  LearningReport,
  Product,
  Thresholds,
  VersionScore,
} from '../../wire.gen.ts'
import { api } from './api.ts'
import { RateTable } from './Rates.tsx'

export function Learning({
  product,
  operator,
  onChanged,
}: {
  product: Product
  operator: string
  onChanged(): void
}) {
  const { t } = useApp()
  const request = useRequest()
  const { name, version } = product.model
  const [ownReport, setOwnReport] = useState<LearningReport>()
  const [activated, setActivated] = useState('')
  const [reason, setReason] = useState('')
  const report = ownReport?.base === version ? ownReport : product.proposal
  const learn = () =>
    request.run(async () => {
      setActivated('')
      setOwnReport(await api.learn(name, operator))
      onChanged()
    })
  const activate = (candidate: string, override?: string) =>
    request.run(async () => {
      await api.activate(name, candidate, operator, override)
      setActivated(candidate)
      onChanged()
    })
  return (
    <section className="card learning">
      <h2>{t.products.learning}</h2>
      <div className="choices">
        <p>{t.products.decisions(product.newDecisions.good, product.newDecisions.defective)}</p>
        <button
          className={report?.version ? 'button-secondary' : 'button-primary'}
          disabled={request.busy}
          onClick={learn}
        >
          {t.products.learn}
        </button>
      </div>
      {product.retracted > 0 && (
        <p className="hint">{t.products.retractedNow(product.retracted)}</p>
      )}
      <p role="status">
        {request.busy ? (
          t.products.working
        ) : (
          <LearningStatus report={report} activated={activated === version ? version : undefined} />
        )}
      </p>
      {report && (
        <>
          <NextStep report={report} />
          {report.expected && (
            <>
              <RateTable
                title={t.products.expected}
                rates={report.expected}
                seen={(rate) => t.products.outOf(rate.count, rate.of)}
              />
              <Comparison report={report} />
              <Candidate report={report} />
            </>
          )}
          {report.disputed + report.unusable + report.retracted > 0 && (
            <p className="muted">
              {t.products.unused(report.disputed, report.unusable, report.retracted)}
            </p>
          )}
          {report.version && !report.candidate.found && (
            <p className="hint">{t.products.noDefects}</p>
          )}
          {report.version && (
            <button
              className="button-primary"
              disabled={request.busy || activated === report.version}
              onClick={() => activate(report.version)}
            >
              {t.products.activate(report.version)}
            </button>
          )}
        </>
      )}
      {request.held ? (
        <Refusal held={request.held} message={request.error} />
      ) : (
        <p className="error" role="alert">
          {request.error}
        </p>
      )}
      {report && request.held?.byRule === false && (
        <div className="choices">
          <label>
            {t.release.reason}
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
            {t.release.activateAnyway}
          </button>
        </div>
      )}
    </section>
  )
}

function LearningStatus({
  report,
  activated,
}: {
  report?: LearningReport | null
  activated?: string
}) {
  const { t } = useApp()
  if (activated !== undefined) {
    return <VerdictBadge verdict="PASS">{t.products.activated(activated)}</VerdictBadge>
  }
  return (
    report && (
      <VerdictBadge verdict={verdictOf(report)}>
        {t.products.outcome[shortName(report.outcome, 'LEARNING_OUTCOME_')]}
      </VerdictBadge>
    )
  )
}

function NextStep({ report }: { report: LearningReport }) {
  const { t } = useApp()
  return <p>{t.products.next[shortName(report.outcome, 'LEARNING_OUTCOME_')]}</p>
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
  const { t } = useApp()
  const outOf = (all: number) => (n: number) => (all ? t.products.outOf(n, all) : '–')
  const rows: [keyof VersionScore, (n: number) => string][] = [
    ['falseCalls', outOf(report.heldOut.good)],
    ['missed', outOf(report.heldOut.defective)],
    ['found', outOf(report.confirmed)],
    ['passedCalled', outOf(report.passed)],
    ['callRate', (rate) => (report.passed ? `${Math.round(100 * rate)} %` : '–')],
  ]
  return (
    <>
      <table>
        <thead>
          <tr>
            <th>{t.products.measure}</th>
            <th>{t.products.active(report.base)}</th>
            <th>{report.version ? t.products.version(report.version) : t.products.candidate}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(([key, show]) => {
            const gain = (report.active[key] - report.candidate[key]) * (key === 'found' ? -1 : 1)
            return (
              <tr key={key}>
                <th scope="row">{t.products[key]}</th>
                <td>{show(report.active[key])}</td>
                <td className={trendClass(gain)}>{show(report.candidate[key])}</td>
              </tr>
            )
          })}
        </tbody>
      </table>
      {report.lost.length > 0 && <Frames labels={report.lost.slice(0, 8)} alt={t.products.lost} />}
      {report.outliers.length > 0 && (
        <>
          <p className="hint">{t.products.outliers(report.outliers.length)}</p>
          <Frames labels={report.outliers} alt={t.products.outlier} />
        </>
      )}
      {report.doubtful.length > 0 && (
        <>
          <p className="hint">{t.products.doubtful}</p>
          <Frames labels={report.doubtful} alt={t.products.doubtfulImage} />
        </>
      )}
    </>
  )
}

/** A reject_at above 1 means never. */
const thresholdsText = ({ reviewAt, rejectAt }: Thresholds) =>
  `review_at ${reviewAt}${rejectAt > 1 ? '' : `, reject_at ${rejectAt}`}`

/** What the candidate has learned, and what its activation changes. */
function Candidate({ report }: { report: LearningReport }) {
  const { t } = useApp()
  const facts = [
    t.products.added(report.added.good, report.added.defective, report.operators.join(', ')),
    report.classifier && t.products.hasClassifier,
    report.classes.length > 0 && t.products.namesClasses(report.classes.join(', ')),
    t.products.threshold(report.threshold.toFixed(2)),
  ]
  const changes = report.changes.map(({ recipe, class: name, widen, from, to }) =>
    t.products.change(
      recipe,
      widen ? `${name} → *` : name,
      thresholdsText(to),
      thresholdsText(from),
    ),
  )
  return (
    <>
      <p className="muted">{facts.filter(Boolean).join(' ')}</p>
      {[...report.notes, ...(report.version ? changes : [])].map((text) => (
        <p key={text} className="hint">
          {text}
        </p>
      ))}
    </>
  )
}

/** Each image of a result links to it, so that its decision can be changed. */
function Frames({ labels, alt }: { labels: ImageLabel[]; alt: string }) {
  const { t } = useApp()
  return (
    <ul className="tiles">
      {labels.map(({ result, name, defective, score }, i) => (
        <li key={i}>
          {result ? (
            <a href={href('results', { id: result })}>
              <img src={previewURL(result, 320)} alt={alt} title={result} loading="lazy" />
            </a>
          ) : (
            <span className="file-name">{name}</span>
          )}
          <span className="caption">
            <span>{defective ? t.products.defective : t.products.good}</span>
            <b>{score.toFixed(2)}</b>
          </span>
        </li>
      ))}
    </ul>
  )
}
