import { useState } from 'react'
import { useStation } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import type { BulkKind } from '../api/client.ts'
import { newID } from '../state/outbox.ts'
import { useRequest } from '../ui/hooks.ts'
import { wasShown, type Selection } from './selection.ts'

interface Props {
  kind: BulkKind
  selection: Selection
  seen: Set<string>
  onClose(): void
  onDone(): void
}

/** Confirms a bulk decision. It is no form, so that the Enter of a barcode reader confirms nothing. */
export function BulkDialog({ kind, selection, seen, onClose, onDone }: Props) {
  const { t, s, station, engineer } = useStation(),
    { busy, error, run } = useRequest()
  const [id] = useState(newID),
    [comment, setComment] = useState('')
  const [results] = useState(() =>
    [...selection].map((entry) => ({
      id: entry[0],
      revision: entry[1].revision,
      shown: wasShown(seen, entry),
    })),
  )
  const unseen = kind === 'judged_good' ? results.filter((r) => !r.shown).length : 0,
    refused = unseen > 0 && !engineer
  const label = unseen ? t.reason : t.note
  const record = () =>
    run(async () => {
      await station.decideBulk(id, kind, comment.trim(), results)
      onDone()
    })
  return (
    <Dialog
      title={t.bulkTitle(t.bulk[kind], results.length)}
      onClose={onClose}
      className="small"
      firm
    >
      <p className="dim">{t.bulkMeans}</p>
      {unseen > 0 && (
        <p className="hint">{`${t.notShown(unseen)} ${refused ? t.notShownOperator : t.notShownEngineer}`}</p>
      )}
      {!refused && (
        <input
          aria-label={label}
          placeholder={label}
          value={comment}
          maxLength={330}
          disabled={busy || !!error}
          onChange={(e) => setComment(e.target.value)}
        />
      )}
      {busy && (
        <progress
          aria-label={t.record}
          max={results.length}
          value={s.bulk.recorded + s.bulk.skipped}
        />
      )}
      {error && <p role="alert">{`${t.bulkFailed} (${error})`}</p>}
      <div className="choices">
        <button className="plain" disabled={busy} onClick={onClose}>
          {error ? t.close : t.cancel}
        </button>
        {!refused && (
          <button
            className="go"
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
