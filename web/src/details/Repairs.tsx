// What stands against the open frame's part, its repairs, and the form that records one.
import { useEffect, useState, type FormEvent, type KeyboardEvent } from 'react'
import { RefusedError } from '../api/http.ts'
import { randomID } from '../api/id.ts'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import { formatDateTime } from '../i18n/index.ts'
import type { ReviewItem } from '../state/item.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { maxCommentLength } from '../ui/TextPrompt.tsx'
import { listRuns, recordRepair } from './api.ts'
import { needsRepairOnOtherLine, partState, type PartState } from './partState.ts'

/** Milliseconds. The event stream reports neither repairs nor changes of the part's other frames. */
const pollInterval = 5000

/** Keeps the state of a frame's part current. */
function usePartState({ result }: ReviewItem): {
  state?: PartState
  failed?: boolean
  reload(): void
} {
  const [loaded, setLoaded] = useState<{ state?: PartState; failed?: boolean }>({})
  const [reloads, setReloads] = useState(0)
  useEffect(() => {
    if (!result.frame?.serial) return
    const abort = new AbortController()
    let timer: ReturnType<typeof setTimeout>
    const load = async () => {
      const runs = await listRuns(result, abort.signal).catch(() => undefined)
      if (abort.signal.aborted) return
      setLoaded((last) =>
        runs
          ? { state: partState(result.id, runs.here, runs.elsewhere) }
          : { ...last, failed: true },
      )
      timer = setTimeout(() => void load(), pollInterval)
    }
    void load()
    return () => {
      abort.abort()
      clearTimeout(timer)
    }
  }, [result.revision, reloads])
  return { ...loaded, reload: () => setReloads((n) => n + 1) }
}

/** Needs the item's id as its key, so that neither the state nor an open form passes to another part. */
export function Repairs({ item, isBrief }: { item: ReviewItem; isBrief: boolean }) {
  const { t, snapshot, store, canDecide, operator } = useApp()
  const { state, failed, reload } = usePartState(item)
  const [recording, setRecording] = useState(false)
  const { otherFinding, awaitsRun, repairs = [] } = state ?? {}
  const canRecord = canDecide && state?.repairable && !isBrief
  const close = () => {
    setRecording(false)
    reload() // also after an error: the node may have recorded the repair, and its answer was lost
  }
  return (
    <>
      {failed && !snapshot.unreachableSince && <p className="hint">{t.partUnknown}</p>}
      {otherFinding && (
        <a
          className="hint standing"
          href={href('results', {
            serial: otherFinding.finding.station
              ? otherFinding.finding.serial
              : item.result.frame?.serial,
            id: otherFinding.resultId,
          })}
        >
          <span>{t.standingFinding(otherFinding.finding)}</span>{' '}
          <u>{t.openRun(otherFinding.finding.run)}</u>
        </a>
      )}
      {awaitsRun && (
        <p className="hint" role="status">
          {t.measureAgain}
        </p>
      )}
      {repairs.length > 0 && (
        <section>
          <h2>{t.repairs}</h2>
          <ul className="record-list repairs">
            {repairs.map((repair) => (
              <li key={repair.id}>
                {repair.code && <b>{repair.code}</b>}
                <span className="muted">{`${repair.by}, ${formatDateTime(repair.at)}`}</span>
                {repair.note && <q>{repair.note}</q>}
              </li>
            ))}
          </ul>
        </section>
      )}
      {canRecord && (
        <button
          className="button-secondary repair"
          onClick={() => (operator ? setRecording(true) : store.showNotice('operatorRequired'))}
        >
          {awaitsRun ? t.recordAnother : t.recordRepair}
        </button>
      )}
      {recording && <RepairDialog item={item} onClose={close} />}
    </>
  )
}

/** A barcode reader ends with Enter, and a scan must record nothing. */
function ignoreEnter(event: KeyboardEvent): void {
  if (event.key === 'Enter') event.preventDefault()
}

/** A repair does not wait in the outbox: the node dates it at receipt, so the operator must know that it is there. */
function RepairDialog({ item: { result }, onClose }: { item: ReviewItem; onClose(): void }) {
  const { t, snapshot, store, operator } = useApp()
  const [id] = useState(randomID) // the same for each attempt
  const [code, setCode] = useState('')
  const [note, setNote] = useState('')
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState('')
  const submit = async (event: FormEvent) => {
    event.preventDefault()
    setBusy(true)
    setError('')
    try {
      const repair = { id, by: operator, code: code.trim(), note: note.trim() }
      const runs = await recordRepair(result, repair)
      if (runs.some(needsRepairOnOtherLine)) store.showNotice('repairOnOtherLine')
      onClose()
    } catch (cause) {
      setError(cause instanceof RefusedError ? t.repairRefused(cause.message) : t.repairUnconfirmed)
      setBusy(false)
    }
  }

  // A rejection that is still unsent must arrive first, or the repair would not cover it.
  return (
    <Dialog
      title={t.repairOf(result.frame?.serial ?? '')}
      onClose={onClose}
      className="small"
      persistent
    >
      <p className="muted">{t.repairHint(operator)}</p>
      <form className="repair" onSubmit={(event) => void submit(event)}>
        <label>
          {t.repairCode}
          <input
            value={code}
            maxLength={40}
            autoFocus
            onKeyDown={ignoreEnter}
            onChange={(event) => setCode(event.target.value)}
          />
        </label>
        <label>
          {t.note}
          <input
            value={note}
            maxLength={maxCommentLength}
            onKeyDown={ignoreEnter}
            onChange={(event) => setNote(event.target.value)}
          />
        </label>
        {snapshot.unsentCount > 0 && <p className="hint">{t.outboxWaits}</p>}
        {error && (
          <p className="hint" role="alert">
            {error}
          </p>
        )}
        <div className="choices">
          <button type="button" className="button-secondary" onClick={onClose}>
            {t.cancel}
          </button>
          <button className="button-primary" disabled={busy || snapshot.unsentCount > 0}>
            {t.record}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
