import { Plus } from 'lucide-react'
import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { navigate } from '../../app/route.ts'
import type { ViewProps } from '../../app/views.ts'
import type { Account, Key } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Loaded, Status } from '../ui/layout.tsx'
import { NeedsAdmin } from '../ui/NeedsAdmin.tsx'
import { Table, type Column } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { useFormats } from './format.ts'
import { texts } from './i18n/index.ts'
import { NewKey, NewUser } from './NewCredential.tsx'

export function Access(props: ViewProps) {
  if (props.identity.role !== 'admin') return <NeedsAdmin />
  return (
    <>
      <Users {...props} />
      <Keys {...props} />
    </>
  )
}

/** The columns that users and keys have in common. */
function useColumns(): Column<Account | Key>[] {
  const text = useTexts(texts).access
  const { time } = useFormats()
  const roles: Record<string, { name: string } | undefined> = text.roles
  const scopeOf = (holder: Account | Key) => {
    const names = 'station' in holder ? [holder.station, holder.camera].filter(Boolean) : []
    return [holder.lines.join(', ') || text.allLines, ...names].join(' / ')
  }
  return [
    { title: text.name, cell: ({ name }) => <b>{name}</b> },
    { title: text.role, cell: ({ role }) => roles[role]?.name ?? role },
    { title: text.lines, cell: scopeOf },
    { title: text.created, cell: ({ created }) => time(created) },
  ]
}

const AddButton = ({ label, onClick }: { label: string; onClick(): void }) => (
  <button className="button-secondary" onClick={onClick}>
    <Plus size={16} />
    {label}
  </button>
)

const RowButton = (props: { label: string; name: string; onClick(): void }) => (
  <button
    className="button-secondary"
    aria-label={`${props.label}: ${props.name}`}
    onClick={props.onClick}
  >
    {props.label}
  </button>
)

function Users({ identity }: ViewProps) {
  const text = useTexts(texts).access
  const list = useResource(apiURL('/v1/accounts'))
  const columns = useColumns()
  const [adding, setAdding] = useState(false)
  const [removing, setRemoving] = useState('')
  const admins = list.value?.accounts.filter(({ role }) => role === 'admin') ?? []
  const action = ({ name, role }: Account) =>
    name === identity.name && role === 'admin' && admins.length === 1 ? (
      <span className="muted">{text.lastAdmin}</span>
    ) : (
      <RowButton label={text.remove} name={name} onClick={() => setRemoving(name)} />
    )
  const remove = (reason: string) =>
    call('POST /v1/accounts/remove', { body: { name: removing, reason } }).then(list.reload)
  return (
    <Card
      title={text.users}
      actions={<AddButton label={text.addUser} onClick={() => setAdding(true)} />}
    >
      <Loaded from={list}>
        {({ accounts }) => (
          <Table
            label={text.users}
            rows={accounts}
            keyOf={({ name }) => name}
            empty={text.noUsers}
            columns={[
              ...columns,
              { title: text.createdBy, cell: ({ by }) => by },
              { title: text.remove, kind: 'actions', cell: action },
            ]}
          />
        )}
      </Loaded>
      {adding && <NewUser onAdded={list.reload} onClose={() => setAdding(false)} />}
      {removing && (
        <FormDialog
          title={text.removeTitle(removing)}
          submit={text.remove}
          withReason
          onSubmit={remove}
          onClose={() => setRemoving('')}
        >
          <p>{removing === identity.name ? text.removeSelfHint : text.removeHint}</p>
        </FormDialog>
      )}
    </Card>
  )
}

/** `#system/access?new=ROLE[&line=L&station=S]` opens the dialog for a new key. */
function Keys({ route }: ViewProps) {
  const text = useTexts(texts).access
  const { time } = useFormats()
  const list = useResource(apiURL('/v1/keys'))
  const columns = useColumns()
  const [revoking, setRevoking] = useState('')
  const state = ({ revoked, expires, by }: Key) => {
    if (revoked) return <Status tone="neutral">{text.revokedBy(by)}</Status>
    if (!expires) return <Status tone="good">{text.valid}</Status>
    const expired = Date.parse(expires) <= Date.now()
    return (
      <Status tone={expired ? 'bad' : 'good'}>
        {(expired ? text.expired : text.validUntil)(time(expires))}
      </Status>
    )
  }
  const action = ({ name, revoked }: Key) =>
    !revoked && <RowButton label={text.revoke} name={name} onClick={() => setRevoking(name)} />
  const revoke = (reason: string) =>
    call('POST /v1/keys/revoke', { body: { name: revoking, reason } }).then(list.reload)
  const add = () => navigate('system/access', { new: 'camera' }, true)
  return (
    <Card title={text.keys} actions={<AddButton label={text.addKey} onClick={add} />}>
      <Loaded from={list}>
        {({ keys }) => (
          <Table
            label={text.keys}
            rows={keys.toSorted((a, b) => Number(a.revoked) - Number(b.revoked))}
            keyOf={({ name }) => name}
            empty={text.noKeys}
            columns={[
              ...columns,
              { title: text.state, cell: state },
              { title: text.revoke, kind: 'actions', cell: action },
            ]}
          />
        )}
      </Loaded>
      {route.params.new !== undefined && (
        <NewKey
          params={route.params}
          onAdded={list.reload}
          onClose={() => navigate('system/access', {}, true)}
        />
      )}
      {revoking && (
        <FormDialog
          title={text.revokeTitle(revoking)}
          submit={text.revoke}
          withReason
          onSubmit={revoke}
          onClose={() => setRevoking('')}
        >
          <p>{text.revokeHint}</p>
        </FormDialog>
      )}
    </Card>
  )
}
