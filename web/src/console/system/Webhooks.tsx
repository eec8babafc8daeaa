// The dialogs that add and remove a webhook.
import { useRef, useState } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Checkbox, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

interface Props {
  onChanged(): void
  onClose(): void
}

export function NewWebhook({ onChanged, onClose }: Props) {
  const { operator: by } = useApp()
  const text = useTexts(texts).deliveries
  const [name, setName] = useState('')
  const [url, setURL] = useState('')
  const [alarms, setAlarms] = useState(false)
  const [secret, setSecret] = useState('')
  const isMade = useRef(false)
  if (secret) return <Secret {...{ name, secret, onClose }} />

  const add = async (reason: string) => {
    const made = await call('POST /v1/webhooks', { body: { name, url, alarms, reason, by } })
    setSecret(made.secret)
    isMade.current = true
    onChanged()
  }
  return (
    <FormDialog
      title={text.addWebhook}
      submit={text.add}
      withReason
      onSubmit={add}
      onClose={() => isMade.current || onClose()}
    >
      <p>{text.addWebhookHint}</p>
      <Field label={text.name} hint={text.nameHint}>
        <input required value={name} onChange={({ target }) => setName(target.value)} />
      </Field>
      <Field label={text.address} hint={text.addressHint}>
        <input
          required
          inputMode="url"
          autoCapitalize="none"
          value={url}
          onChange={({ target }) => setURL(target.value)}
        />
      </Field>
      <Checkbox label={text.withAlarms} checked={alarms} onChange={setAlarms} />
    </FormDialog>
  )
}

function Secret({ name, secret, onClose }: { name: string; secret: string; onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts).deliveries
  const title = text.secretOf(name)
  return (
    <Dialog title={title} className="system-dialog" persistent onClose={onClose}>
      <Note tone="warning">{text.secretOnce}</Note>
      <textarea
        readOnly
        rows={2}
        aria-label={title}
        value={secret}
        onFocus={({ target }) => target.select()}
      />
      <div className="button-row end">
        <button className="button-primary" onClick={onClose}>
          {t.close}
        </button>
      </div>
    </Dialog>
  )
}

export function RemoveWebhook({ name, onChanged, onClose }: Props & { name: string }) {
  const { operator: by } = useApp()
  const text = useTexts(texts).deliveries
  const remove = (reason: string) =>
    call('POST /v1/webhooks/remove', { body: { name, reason, by } }).finally(onChanged)
  return (
    <FormDialog
      title={text.removeTitle(name)}
      submit={text.remove}
      withReason
      onSubmit={remove}
      onClose={onClose}
    >
      <Note tone="warning">{text.removeEffect}</Note>
    </FormDialog>
  )
}
