import { useState } from 'react'
import { Mark } from '../ui/badges.tsx'
import { viewURL } from '../api/client.ts'
import type { LearningReport, Product, VersionScore } from '../wire.ts'
import { api } from './api.ts'
import { useRequest, useText } from '../ui/hooks.ts'

export function Learning({
  product,
  who,
  onChanged,
}: {
  product: Product
  who: string
  onChanged(): void
}) {
  const p = useText(),
    request = useRequest(),
    { name, version } = product.model
  const [own, setOwn] = useState<LearningReport>(),
    [activated, setActivated] = useState('')
  const report = own?.base === version ? own : product.proposal
  const learn = () =>
    request.run(async () => {
      setActivated('')
      setOwn(await api.learn(name, who))
      onChanged()
    })
  const activate = (v: string) =>
    request.run(async () => {
      await api.activate(name, v, who)
      setActivated(v)
      onChanged()
    })
  return (
    <section className="card learning">
      <h2>{p.learning}</h2>
      <div className="choices">
        <p>{p.decisions(product.newDecisions.good, product.newDecisions.defective)}</p>
        <button
          className={report?.version ? 'plain' : 'go'}
          disabled={request.busy}
          onClick={learn}
        >
          {p.learn}
        </button>
      </div>
      {product.retracted > 0 && <p className="hint">{p.retractedNow(product.retracted)}</p>}
      <p role="status">
        {request.busy ? (
          p.working
        ) : activated === version ? (
          <Mark verdict="PASS">{p.activated(version)}</Mark>
        ) : (
          report && (
            <Mark verdict={report.version ? 'PASS' : report.lost.length ? 'FAIL' : 'REVIEW'}>
              {p.outcome[report.outcome]}
            </Mark>
          )
        )}
      </p>
      {report && (
        <>
          {report.outcome === 'too_few' ? <p>{p.tooFew}</p> : <Comparison r={report} />}
          {report.disputed + report.unusable + report.retracted > 0 && (
            <p className="dim">{p.unused(report.disputed, report.unusable, report.retracted)}</p>
          )}
          {report.version && !report.candidate.found && <p className="hint">{p.noDefects}</p>}
          {report.version && (
            <button
              className="go"
              disabled={request.busy || activated === report.version}
              onClick={() => activate(report.version)}
            >
              {p.activate(report.version)}
            </button>
          )}
        </>
      )}
      <p className="error" role="alert">
        {request.error}
      </p>
    </section>
  )
}

function Comparison({ r }: { r: LearningReport }) {
  const p = useText(),
    of = (all: number) => (n: number) => (all ? p.of(n, all) : '–')
  const rows: [keyof VersionScore, (n: number) => string][] = [
    ['falseCalls', of(r.heldOut.good)],
    ['missed', of(r.heldOut.defective)],
    ['found', of(r.confirmed)],
    ['passedCalled', of(r.passed)],
    ['callRate', (rate) => (r.passed ? `${Math.round(100 * rate)} %` : '–')],
  ]
  return (
    <>
      <table>
        <thead>
          <tr>
            <th>{p.measure}</th>
            <th>{p.active(r.base)}</th>
            <th>{r.version ? p.version(r.version) : p.candidate}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(([key, show]) => {
            const gain = (r.active[key] - r.candidate[key]) * (key === 'found' ? -1 : 1)
            return (
              <tr key={key}>
                <th scope="row">{p[key]}</th>
                <td>{show(r.active[key])}</td>
                <td className={gain > 0 ? 'better' : gain < 0 ? 'worse' : ''}>
                  {show(r.candidate[key])}
                </td>
              </tr>
            )
          })}
        </tbody>
      </table>
      {r.lost.length > 0 && <Frames ids={r.lost.slice(0, 8)} alt={p.lost} />}
      {r.outliers.length > 0 && (
        <>
          <p className="hint">{p.outliers(r.outliers.length)}</p>
          <Frames ids={r.outliers} alt={p.outlier} />
        </>
      )}
      <p className="dim">{p.added(r.added.good, r.added.defective, r.operators.join(', '))}</p>
    </>
  )
}

function Frames({ ids, alt }: { ids: string[]; alt: string }) {
  return (
    <ul className="tiles">
      {ids.map((id) => (
        <li key={id}>
          <img src={viewURL(id, 320)} alt={alt} title={id} loading="lazy" />
        </li>
      ))}
    </ul>
  )
}
