import { useState } from 'react'
import { useApp } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { maxCommentLength } from '../ui/TextPrompt.tsx'

/**
 * Asks why a part is good although nobody can see its defect. It is not a form, so that a barcode reader cannot pass
 * the part with a serial and Enter.
 */
export function ReasonDialog({ onClose }: { onClose(): void }) {
  const { t, store } = useApp()
  const [reason, setReason] = useState('')
  const record = () => {
    onClose()
    store.dispatch({ type: 'noteChanged', note: reason.trim() })
    store.decide('judged_good', performance.now())
  }
  return (
    <Dialog title={t.decisionKinds.judged_good} onClose={onClose} className="small">
      <p className="muted">{t.reasonWithoutImage}</p>
      <input
        aria-label={t.reason}
        placeholder={t.reason}
        value={reason}
        maxLength={maxCommentLength}
        autoFocus
        onChange={(event) => setReason(event.target.value)}
      />
      <div className="choices">
        <button className="button-secondary" onClick={onClose}>
          {t.cancel}
        </button>
        <button className="button-primary" disabled={!reason.trim()} onClick={record}>
          {t.record}
        </button>
      </div>
    </Dialog>
  )
}
