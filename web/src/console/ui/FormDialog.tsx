import { useState, type FormEvent, type MouseEvent, type ReactNode } from 'react'
import { useApp } from '../../app/context.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest, type Work } from '../../ui/hooks.ts'
import { maxCommentLength } from '../../ui/TextPrompt.tsx'
import { texts } from '../i18n/index.ts'
import { ErrorText, Field } from './layout.tsx'
import { UploadSteps } from './Steps.tsx'
import { useNeedsReason } from './useNeedsReason.ts'
import { useTexts } from './useTexts.ts'

interface Props {
  title: string
  /** The verb on the button. */
  submit: string
  /** Asks for the reason that the audit log keeps. */
  withReason?: boolean
  /** The product that is changed. The reason is optional until a station has run that product. */
  product?: string
  /** What the field of the reason starts with. */
  reason?: string
  /** A second way to send the form, beside the main button. */
  alternative?: { submit: string; onSubmit: Props['onSubmit'] }
  children?: ReactNode
  /** The dialog closes when this succeeds, and shows its error otherwise. */
  onSubmit(reason: string, work: Work): Promise<unknown>
  onClose(): void
}

/** The first click of a double click may have brought a conflict, which nobody has read yet. */
function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2) return
  event.preventDefault()
  event.stopPropagation()
}

/** A dialog that makes one change. */
export function FormDialog(props: Props) {
  const { title, submit, withReason, alternative, children, onSubmit, onClose } = props
  const { t } = useApp()
  const text = useTexts(texts)
  const [reason, setReason] = useState(props.reason ?? '')
  const needsReason = useNeedsReason(props.product)
  const { busy, error, uploaded, run, cancel } = useRequest()
  const close = () => {
    cancel()
    onClose()
  }
  const send = (event: FormEvent, action = onSubmit) => {
    event.preventDefault()
    run((work) => action(reason.trim(), work).then(onClose))
  }
  return (
    <Dialog title={title} className="form-dialog" persistent onClose={close}>
      <form onSubmit={send}>
        {children}
        {withReason && (
          <Field label={text.reason} hint={needsReason ? text.reasonHint : text.reasonOptional}>
            <input
              required={needsReason}
              maxLength={maxCommentLength}
              value={reason}
              onChange={(event) => setReason(event.target.value)}
            />
          </Field>
        )}
        {busy && uploaded !== undefined && <UploadSteps uploaded={uploaded} />}
        <ErrorText error={error} />
        <div className="button-row end" onClickCapture={ignoreSecondClick}>
          <button type="button" className="button-secondary" onClick={close}>
            {t.cancel}
          </button>
          {alternative && (
            <button
              type="button"
              className="button-secondary"
              disabled={busy}
              onClick={(event) =>
                event.currentTarget.form!.reportValidity() && send(event, alternative.onSubmit)
              }
            >
              {alternative.submit}
            </button>
          )}
          <button className="button-primary" disabled={busy}>
            {submit}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
