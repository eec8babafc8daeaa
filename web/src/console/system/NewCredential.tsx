// The dialogs that make a user and a key.
import { Download } from 'lucide-react'
import { useRef, useState, type ComponentProps } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { Params } from '../../app/route.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import type { CreateKeyResponse } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { fromLocalTime } from './format.ts'
import { texts } from './i18n/index.ts'

type Role = keyof typeof texts.en.access.roles
const userRoles: Role[] = ['viewer', 'reviewer', 'engineer', 'admin']
const keyRoles: Role[] = ['camera', 'mes', 'monitor', 'infer', ...userRoles]
/** These roles apply to the whole node. */
const withoutLines: Role[] = ['admin', 'monitor', 'infer']
const minPasswordLength = 8

interface Props {
  onAdded(): void
  onClose(): void
}

/** The fields that say who gets a credential, and what it may do. */
function useHolder(roles: Role[], initial: { role: Role } & Params) {
  const text = useTexts(texts).access
  const [values, setValues] = useState(initial)
  const { role } = values
  const value = (name: string) => values[name] ?? ''
  const input = (name: string, props?: ComponentProps<'input'>) => (
    <input
      autoComplete="off"
      {...props}
      value={value(name)}
      onChange={(event) => setValues({ ...values, [name]: event.target.value })}
    />
  )
  const hasLines = !withoutLines.includes(role)
  const lines = hasLines ? value('line').split(/[,，]/) : []
  const holder = {
    name: value('name').trim(),
    role,
    lines: lines.map((line) => line.trim()).filter(Boolean),
  }
  const fields = (
    <>
      <Field label={text.name}>{input('name', { required: true })}</Field>
      <Field label={text.role} hint={text.roles[role].hint}>
        <select
          value={role}
          onChange={(event) => setValues({ ...values, role: event.target.value as Role })}
        >
          {roles.map((name) => (
            <option key={name} value={name}>
              {text.roles[name].name}
            </option>
          ))}
        </select>
      </Field>
      {hasLines && (
        <Field label={text.lines} hint={text.linesHint}>
          {input('line')}
        </Field>
      )}
    </>
  )
  return { holder, fields, input, value }
}

export function NewUser({ onAdded, onClose }: Props) {
  const text = useTexts(texts).access
  const { holder, fields, input, value } = useHolder(userRoles, { role: 'reviewer' })
  const add = () => {
    const body = { account: holder, password: value('password') }
    return call('POST /v1/accounts', { body }).then(onAdded)
  }
  return (
    <FormDialog title={text.addUser} submit={text.add} onSubmit={add} onClose={onClose}>
      {fields}
      <Field label={text.password} hint={text.passwordHint(minPasswordLength)}>
        {input('password', {
          type: 'password',
          required: true,
          minLength: minPasswordLength,
          autoComplete: 'new-password',
        })}
      </Field>
    </FormDialog>
  )
}

export function NewKey({ params, onAdded, onClose }: Props & { params: Params }) {
  const text = useTexts(texts).access
  const { holder, fields, input, value } = useHolder(keyRoles, {
    role: keyRoles.find((role) => role === params.new) ?? 'camera',
    line: params.line,
    station: params.station,
  })
  const [made, setMade] = useState<CreateKeyResponse>()
  const isMade = useRef(false)
  if (made) return <CredentialFile name={holder.name} made={made} onClose={onClose} />

  const isCamera = holder.role === 'camera'
  const add = async () => {
    const key = {
      ...holder,
      station: isCamera ? value('station').trim() : '',
      expires: fromLocalTime(value('expires')) || null,
    }
    setMade(await call('POST /v1/keys', { body: { key } }))
    isMade.current = true
    onAdded()
  }
  return (
    <FormDialog
      title={text.addKey}
      submit={text.add}
      onSubmit={add}
      onClose={() => isMade.current || onClose()}
    >
      {fields}
      {isCamera && (
        <Field label={text.station} hint={text.stationHint}>
          {input('station')}
        </Field>
      )}
      <Field label={text.expires} hint={text.expiresHint}>
        {input('expires', { type: 'datetime-local' })}
      </Field>
    </FormDialog>
  )
}

function CredentialFile(props: { name: string; made: CreateKeyResponse; onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts).access
  const { credentialFile, plaintext } = props.made
  const fileName = `${props.name.replace(/[^\p{L}\p{N}_.-]/gu, '_')}.assay`
  const download = () => {
    const href = URL.createObjectURL(
      new Blob([credentialFile], { type: 'application/octet-stream' }),
    )
    Object.assign(document.createElement('a'), { href, download: fileName }).click()
    URL.revokeObjectURL(href)
  }
  return (
    <Dialog
      title={text.fileTitle(props.name)}
      className="system-dialog"
      persistent
      onClose={props.onClose}
    >
      <Note tone="warning">{text.fileOnce}</Note>
      {plaintext && <Note tone="neutral">{text.fileLoopback}</Note>}
      <textarea readOnly rows={10} aria-label={fileName} value={credentialFile} />
      <p className="muted">
        {text.fileUse} <code>assay --as {fileName} …</code>
      </p>
      <div className="button-row end">
        <button className="button-secondary" onClick={props.onClose}>
          {t.close}
        </button>
        <button className="button-primary" onClick={download}>
          <Download size={16} />
          {text.download(fileName)}
        </button>
      </div>
    </Dialog>
  )
}
