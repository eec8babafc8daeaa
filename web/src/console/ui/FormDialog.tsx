import { useState, type FormEvent, type ReactNode } from 'react'
import { useApp } from '../../app/context.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest } from '../../ui/hooks.ts'
import { maxCommentLength } from '../../ui/TextPrompt.tsx'
import { texts } from '../i18n/index.ts'
import { ErrorText, Field } from './layout.tsx'
import { useTexts } from './useTexts.ts'

interface Props {
  title: string
  /** The verb on the button. */
  submit: string
  /** Asks for the reason that the audit log keeps. */
  withReason?: boolean
  children?: ReactNode
  /** The dialog closes when this succeeds, and shows its error otherwise. */
  onSubmit(reason: string): Promise<unknown>
  onClose(): void
}

/** A dialog that makes one change. */
export function FormDialog({ title, submit, withReason, children, onSubmit, onClose }: Props) {
  const { t } = useApp()
  const text = useTexts(texts)
  const [reason, setReason] = useState('')
  const { busy, error, run } = useRequest()
  const send = (event: FormEvent) => {
    event.preventDefault()
    run(() => onSubmit(reason.trim()).then(onClose))
  }
  return (
    <Dialog title={title} className="form-dialog" persistent onClose={onClose}>
      <form onSubmit={send}>
        {children}
        {withReason && (
          <Field label={text.reason} hint={text.reasonHint}>
            <input
              required
              maxLength={maxCommentLength}
              value={reason}
              onChange={(event) => setReason(event.target.value)}
            />
          </Field>
        )}
        <ErrorText error={error} />
        <div className="button-row end">
          <button type="button" className="button-secondary" onClick={onClose}>
            {t.cancel}
          </button>
          <button className="button-primary" disabled={busy}>
            {submit}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
