import { useState } from 'react'
import type { BulkKind } from '../api/client.ts'
import { randomID } from '../api/id.ts'
import { useApp } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { useRequest } from '../ui/hooks.ts'
import { maxCommentLength } from '../ui/TextPrompt.tsx'
import { wasShown, type Selection } from './selection.ts'

interface Props {
  kind: BulkKind
  selection: Selection
  seen: Set<string>
  onClose(): void
  onDone(): void
}

/** Confirms a bulk decision. It is not a form, so that the Enter of a barcode reader confirms nothing. */
export function BulkDialog({ kind, selection, seen, onClose, onDone }: Props) {
  const { t, snapshot, store, isEngineer } = useApp()
  const { busy, error, run } = useRequest()
  const [id] = useState(randomID)
  const [comment, setComment] = useState('')
  const [results] = useState(() =>
    [...selection].map((entry) => ({
      id: entry[0],
      revision: entry[1].revision,
      shown: wasShown(seen, entry),
    })),
  )
  const unseen = kind === 'judged_good' ? results.filter((target) => !target.shown).length : 0
  const refused = unseen > 0 && !isEngineer
  const unseenHint = refused ? t.notShownOperator : t.notShownEngineer
  const label = unseen ? t.reason : t.note
  const record = () =>
    run(async () => {
      await store.decideBulk(
        id,
        kind,
        comment.trim(),
        results,
        (it) => selection.get(it)?.name ?? it,
      )
      onDone()
    })
  return (
    <Dialog
      title={t.bulkTitle(t.bulk[kind], results.length)}
      onClose={onClose}
      className="small"
      persistent
    >
      <p className="muted">{t.bulkHint}</p>
      {unseen > 0 && <p className="hint">{`${t.notShown(unseen)} ${unseenHint}`}</p>}
      {!refused && (
        <input
          aria-label={label}
          placeholder={label}
          value={comment}
          maxLength={maxCommentLength}
          disabled={busy || !!error}
          onChange={(event) => setComment(event.target.value)}
        />
      )}
      {busy && (
        <progress
          aria-label={t.record}
          max={results.length}
          value={snapshot.bulkProgress.recorded + snapshot.bulkProgress.skipped.length}
        />
      )}
      {error && <p role="alert">{`${t.bulkFailed} (${error})`}</p>}
      <div className="choices">
        <button className="button-secondary" disabled={busy} onClick={onClose}>
          {error ? t.close : t.cancel}
        </button>
        {!refused && (
          <button
            className="button-primary"
            disabled={busy || (unseen > 0 && !comment.trim())}
            onClick={record}
          >
            {error ? t.tryAgain : t.record}
          </button>
        )}
      </div>
    </Dialog>
  )
}
