import { Download, ShieldCheck } from 'lucide-react'
import { useId, useState, type FormEvent } from 'react'
import { apiURL, call, nonEmpty } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { navigate, type Params } from '../../app/route.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { AuditEntry, VerifyAuditResponse } from '../../wire.gen.ts'
import { Card, ErrorText, Field, Loaded, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { fromLocalTime, useFormats } from './format.ts'
import { texts } from './i18n/index.ts'
import { usePages } from './usePages.tsx'

/** A long log takes minutes to verify. Milliseconds. */
const verifyTimeout = 3_600_000

export function Audit({ identity, route }: ViewProps) {
  const text = useTexts(texts).audit
  if (!canChangeRecipes(identity)) return <p className="muted">{text.forEngineers}</p>
  return <Log params={route.params} />
}

function Log({ params }: { params: Params }) {
  const text = useTexts(texts).audit
  const { time } = useFormats()
  const { action, actor, subject } = params
  const overrides = !!params.overrides
  const times = { from: fromLocalTime(params.from), to: fromLocalTime(params.to) }
  const query = nonEmpty({ action, actor, subject, overrides, ...times, page_size: 25 })
  const { page, pager } = usePages(apiURL('/v1/audit', { query }))
  const [shown, setShown] = useState<AuditEntry>()
  const [verifying, setVerifying] = useState(false)
  const actions = (
    <>
      <button className="button-secondary" onClick={() => setVerifying(true)}>
        <ShieldCheck size={16} />
        {text.verify}
      </button>
      <a
        className="button-secondary"
        href={apiURL('/v1/audit/export')}
        download="assay-audit.jsonl"
      >
        <Download size={16} />
        {text.export}
      </a>
    </>
  )
  // An entry is a record that a hash covers, so the page shows it in the words of the API.
  const what = (entry: AuditEntry) => (
    <div data-verbatim>
      {entry.subject} {entry.override && <Status tone="warning">{text.override}</Status>}
      <p className="muted system-clamped">
        {[entry.reason && `“${entry.reason}”`, entry.detail].filter(Boolean).join(' · ')}
      </p>
    </div>
  )
  const more = (entry: AuditEntry) => (
    <button
      className="button-secondary"
      aria-label={`${text.details}: ${text.entry(entry.seq)}`}
      onClick={() => setShown(entry)}
    >
      {text.details}
    </button>
  )
  return (
    <Card title={text.heading} actions={actions}>
      <Filter key={`${query}`} params={params} />
      <Loaded from={page}>
        {({ entries }) => (
          <Table
            label={text.title}
            rows={entries}
            keyOf={({ seq }) => seq}
            empty={text.none}
            columns={[
              {
                title: text.time,
                cell: (e) => <span className="system-time">{time(e.time)}</span>,
              },
              {
                title: text.actor,
                cell: (e) => e.actor || <span className="muted">{e.role}</span>,
              },
              { title: text.action, cell: (e) => <code>{e.action}</code> },
              { title: text.subject, cell: what },
              { title: text.details, kind: 'actions', cell: more },
            ]}
          />
        )}
      </Loaded>
      {pager}
      {shown && <EntryDialog entry={shown} onClose={() => setShown(undefined)} />}
      {verifying && <VerifyDialog onClose={() => setVerifying(false)} />}
    </Card>
  )
}

/** The filter is part of the URL, so that a link can show it. */
function Filter({ params }: { params: Params }) {
  const text = useTexts(texts).audit
  const listID = useId()
  const apply = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    navigate('system/audit', Object.fromEntries(new FormData(event.currentTarget)) as Params)
  }
  return (
    <form className="system-filter" onSubmit={apply}>
      <Field label={text.action}>
        <input name="action" list={listID} autoComplete="off" defaultValue={params.action} />
      </Field>
      <datalist id={listID}>
        {Object.entries(text.nouns).map(([noun, label]) => (
          <option key={noun} value={noun}>
            {label}
          </option>
        ))}
      </datalist>
      {(['actor', 'subject'] as const).map((name) => (
        <Field key={name} label={text[name]}>
          <input name={name} defaultValue={params[name]} />
        </Field>
      ))}
      {(['from', 'to'] as const).map((name) => (
        <Field key={name} label={text[name]}>
          <input name={name} type="datetime-local" defaultValue={params[name]} />
        </Field>
      ))}
      <label className="check">
        <input name="overrides" type="checkbox" value="true" defaultChecked={!!params.overrides} />
        {text.onlyOverrides}
      </label>
      <button className="button-secondary">{text.filter}</button>
    </form>
  )
}

const lineClasses: Record<string, string | undefined> = { '+': 'added', '-': 'removed' }

function EntryDialog({ entry, onClose }: { entry: AuditEntry; onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts).audit
  const { time } = useFormats()
  const url = apiURL('/v1/audit/entries/{seq}', { path: { seq: entry.seq } })
  const full = useResource(url, verifyTimeout)
  const facts = [
    [text.time, time(entry.time)],
    [text.actor, `${entry.actor} (${entry.role})`],
    [text.origin, [entry.from, entry.node].filter(Boolean).join(' → ')],
    [text.action, entry.count > 1 ? `${entry.action} × ${entry.count}` : entry.action],
    [text.subject, entry.subject],
    [text.details, entry.detail],
    [text.reason, entry.reason],
    [text.hash, entry.hash],
  ]
  return (
    <Dialog title={text.entry(entry.seq)} className="system-dialog" onClose={onClose}>
      <dl>
        {facts.map(
          ([name, value]) =>
            value && (
              <div key={name}>
                <dt className="muted">{name}</dt>
                <dd data-verbatim>{value}</dd>
              </div>
            ),
        )}
      </dl>
      <Loaded from={full}>
        {({ diff, after }) =>
          (diff || after) && (
            // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a keyboard must be able to scroll it
            <pre tabIndex={0}>
              {(diff || after).split('\n').map((line, index) => (
                <span key={index} className={diff ? lineClasses[line[0]] : undefined}>
                  {line}
                </span>
              ))}
            </pre>
          )
        }
      </Loaded>
      <button className="button-primary" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}

function VerifyDialog({ onClose }: { onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts).audit
  const { count } = useFormats()
  const { busy, error, run } = useRequest()
  const [head, setHead] = useState('')
  const [report, setReport] = useState<VerifyAuditResponse>()
  const verify = (event: FormEvent) => {
    event.preventDefault()
    setReport(undefined)
    const query = nonEmpty({ head: head.trim() })
    run(() => call('GET /v1/audit/verify', { query, timeout: verifyTimeout }).then(setReport))
  }
  return (
    <Dialog title={text.verifyTitle} className="form-dialog" onClose={onClose}>
      <form onSubmit={verify}>
        <p>{text.verifyHint}</p>
        <Field label={text.head} hint={text.headHint}>
          <input value={head} onChange={(event) => setHead(event.target.value)} />
        </Field>
        <ErrorText error={error} />
        <div role="status" className="system-report">
          {report && (
            <Note tone={report.intact ? 'good' : 'bad'}>
              <b>{report.intact ? text.intact(count(report.entries)) : text.broken}</b>
              <p>
                <NodeText>{[report.fault, ...report.notes].join(' ')}</NodeText>
              </p>
              {report.head && (
                <p>
                  {text.keepHead} <code>{report.head}</code>
                </p>
              )}
            </Note>
          )}
        </div>
        <div className="button-row end">
          <button type="button" className="button-secondary" onClick={onClose}>
            {t.close}
          </button>
          <button className="button-primary" disabled={busy}>
            {text.verify}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
