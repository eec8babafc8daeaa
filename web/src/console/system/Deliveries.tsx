import { Plus } from 'lucide-react'
import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import type { ViewProps } from '../../app/views.ts'
import { hasEngineerRole } from '../../auth/api.ts'
import { Fold } from '../../ui/Fold.tsx'
import type { Delivery, RedeliverRequest } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Field, Loaded, Note, Status } from '../ui/layout.tsx'
import { NeedsAdmin } from '../ui/NeedsAdmin.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { fromLocalTime, useFormats } from './format.ts'
import { texts } from './i18n/index.ts'
import { NewWebhook, RemoveWebhook } from './Webhooks.tsx'

const pollInterval = 3000 // milliseconds

export function Deliveries({ identity }: ViewProps) {
  const text = useTexts(texts).deliveries
  const mayRead = !identity.lines?.length
  const list = useResource(mayRead ? apiURL('/v1/deliveries') : undefined, pollInterval)
  const [adding, setAdding] = useState(false)
  if (!mayRead) return <p className="muted">{text.forAllLines}</p>

  const isAdmin = identity.role === 'admin'
  const mayResend = ['admin', 'local', 'mes'].includes(identity.role)
  return (
    <>
      <Loaded from={list}>
        {({ deliveries }) => (
          <>
            {deliveries.map((delivery) => (
              <Consumer
                key={delivery.name}
                {...{ delivery, mayResend, isAdmin }}
                onChanged={list.reload}
              />
            ))}
            {deliveries.length === 0 && <p className="muted">{text.none}</p>}
          </>
        )}
      </Loaded>
      {hasEngineerRole(identity) && (
        <div className="button-row">
          <button className="button-secondary" onClick={() => setAdding(true)}>
            <Plus size={16} aria-hidden />
            {text.addWebhook}
          </button>
        </div>
      )}
      {adding && !isAdmin && <NeedsAdmin />}
      {adding && isAdmin && <NewWebhook onChanged={list.reload} onClose={() => setAdding(false)} />}
      <Fold title={text.others}>
        <p>{text.configure}</p>
        <code>assay settings export --dir settings</code>
        <code>{'assay settings apply settings/delivery.yaml --reason "a new consumer"'}</code>
      </Fold>
    </>
  )
}

function ConsumerState({ delivery }: { delivery: Delivery }) {
  const { awaitsTakeover, failingSince, refused, backlog } = delivery
  const text = useTexts(texts).deliveries
  const { time } = useFormats()
  if (awaitsTakeover) return <Status tone="warning">{text.awaitsTakeover}</Status>
  if (failingSince) return <Status tone="bad">{text.failingSince(time(failingSince))}</Status>
  if (refused) return <Status tone="warning">{text.refuses}</Status>
  return <Status tone="good">{backlog ? text.sending : text.upToDate}</Status>
}

interface ConsumerProps {
  delivery: Delivery
  mayResend: boolean
  isAdmin: boolean
  onChanged(): void
}

function Consumer(props: ConsumerProps) {
  const { name, url, backlog, failingSince, lastError, refused, latestRefused } = props.delivery
  const text = useTexts(texts).deliveries
  const { time, count } = useFormats()
  const [from, setFrom] = useState<string>()
  const [resentFrom, setResentFrom] = useState('')
  const [removing, setRemoving] = useState(false)
  const resend = async () => {
    const request: RedeliverRequest = { name, from: fromLocalTime(from) }
    await call('POST /v1/deliveries/redeliver', { body: request })
    setResentFrom(request.from!)
    props.onChanged()
  }
  return (
    <Card title={name} actions={<ConsumerState delivery={props.delivery} />}>
      <div className="button-row">
        <dl className="grow">
          {[
            [text.backlog, count(backlog)],
            [text.refused, count(refused)],
            [text.address, url],
          ].map(([label, value]) => (
            <div key={label}>
              <dt className="muted">{label}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
        {props.mayResend && (
          <button className="button-secondary" onClick={() => setFrom('')}>
            {text.resend}
          </button>
        )}
        {props.isAdmin && /^https?:/.test(url) && (
          <button className="button-secondary" onClick={() => setRemoving(true)}>
            {text.remove}
          </button>
        )}
      </div>
      {removing && (
        <RemoveWebhook name={name} onChanged={props.onChanged} onClose={() => setRemoving(false)} />
      )}
      {failingSince && (
        <Note tone="bad">
          {text.failingHint} <code>{lastError}</code>
        </Note>
      )}
      {resentFrom && <Note tone="good">{text.resent(time(resentFrom))}</Note>}
      {latestRefused.length > 0 && (
        <Table
          label={`${name}: ${text.refused}`}
          rows={latestRefused}
          keyOf={({ id, revision }) => `${id} ${revision}`}
          empty=""
          columns={[
            { title: text.refusedAt, cell: ({ at }) => time(at) },
            { title: text.part, cell: ({ id, serial }) => serial || <code>{id}</code> },
            {
              title: text.answer,
              cell: ({ error, answer }) => <code>{answer ? `${error}: ${answer}` : error}</code>,
            },
          ]}
        />
      )}
      {from !== undefined && (
        <FormDialog
          title={text.resendTo(name)}
          submit={text.resend}
          onSubmit={resend}
          onClose={() => setFrom(undefined)}
        >
          <Field label={text.from} hint={text.resendHint}>
            <input
              type="datetime-local"
              required
              value={from}
              onChange={(event) => setFrom(event.target.value)}
            />
          </Field>
        </FormDialog>
      )}
    </Card>
  )
}
