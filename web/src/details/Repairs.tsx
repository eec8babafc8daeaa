// What stands against the open frame's part, its repairs, and the form that records one.
import { useEffect, useState, type FormEvent, type KeyboardEvent } from 'react'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { recordRepair, Refused, runsOf } from '../api/client.ts'
import { newID } from '../state/outbox.ts'
import { partState, type PartState } from './partState.ts'
import { href } from '../app/route.ts'
import { localTime } from '../i18n/en.ts'

/** Milliseconds. The event stream reports neither repairs nor changes of the part's other frames. */
const pollInterval = 5000

/** Keeps the state of a frame's part current. */
function usePartState({ result }: Board): { state?: PartState; failed?: boolean; reload(): void } {
  const [loaded, setLoaded] = useState<{ state?: PartState; failed?: boolean }>({})
  const [reloads, setReloads] = useState(0)
  useEffect(() => {
    if (!result.frame?.serial) return
    const abort = new AbortController()
    let timer: ReturnType<typeof setTimeout>
    const load = async () => {
      const runs = await runsOf(result, abort.signal).catch(() => undefined)
      if (abort.signal.aborted) return
      setLoaded((last) =>
        runs ? { state: partState(result.id, runs) } : { ...last, failed: true },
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

/** Needs the board's id as its key, so that neither the state nor an open form passes to another part. */
export function Repairs({ board }: { board: Board }) {
  const { t, s, station, language, mayDecide, who } = useStation()
  const { state, failed, reload } = usePartState(board)
  const [recording, setRecording] = useState(false)
  const { elsewhere, awaitsRun, repairs = [] } = state ?? {}
  const offered = mayDecide && state?.repairable
  const close = () => {
    setRecording(false)
    reload() // also after an error: the node may have recorded the repair, and its answer was lost
  }
  return (
    <>
      {failed && !s.awaySince && <p className="hint">{t.partUnknown}</p>}
      {elsewhere && (
        <a
          className="hint standing"
          href={href('results', { serial: board.result.frame?.serial, id: elsewhere.resultId })}
        >
          <span>{t.standing(elsewhere.finding)}</span> <u>{t.openRun(elsewhere.finding.run)}</u>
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
          <ul className="words repairs">
            {repairs.map((repair) => (
              <li key={repair.id}>
                {repair.code && <b>{repair.code}</b>}
                <span className="dim">{`${repair.by}, ${localTime(repair.at, language)}`}</span>
                {repair.note && <q>{repair.note}</q>}
              </li>
            ))}
          </ul>
        </section>
      )}
      {offered && (
        <button
          className="plain repair"
          onClick={() => (who ? setRecording(true) : station.tell('name'))}
        >
          {awaitsRun ? t.recordAnother : t.recordRepair}
        </button>
      )}
      {recording && <RepairDialog board={board} onClose={close} />}
    </>
  )
}

/** A barcode reader ends with Enter, and a scan must record nothing. */
function ignoreEnter(e: KeyboardEvent): void {
  if (e.key === 'Enter') e.preventDefault()
}

/** A repair does not wait in the outbox: the node dates it at receipt, so the operator must know that it is there. */
function RepairDialog({ board: { result }, onClose }: { board: Board; onClose(): void }) {
  const { t, s, who } = useStation()
  const [id] = useState(newID) // the same for each attempt
  const [code, setCode] = useState('')
  const [note, setNote] = useState('')
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState('')
  const submit = async (e: FormEvent) => {
    e.preventDefault()
    setBusy(true)
    setError('')
    try {
      await recordRepair(result, { id, by: who, code: code.trim(), note: note.trim() })
      onClose()
    } catch (cause) {
      setError(cause instanceof Refused ? t.repairRefused(cause.message) : t.repairUnconfirmed)
      setBusy(false)
    }
  }
  // The node takes 1000 bytes of a note; a Chinese character has three.
  // A rejection that is still on its way must arrive first, or the repair would not cover it.
  return (
    <Dialog title={t.repairOf(result.frame?.serial ?? '')} onClose={onClose} className="small" firm>
      <p className="dim">{t.repairMeans(who)}</p>
      <form className="repair" onSubmit={(e) => void submit(e)}>
        <label>
          {t.repairCode}
          <input
            value={code}
            maxLength={40}
            autoFocus
            onKeyDown={ignoreEnter}
            onChange={(e) => setCode(e.target.value)}
          />
        </label>
        <label>
          {t.note}
          <input
            value={note}
            maxLength={330}
            onKeyDown={ignoreEnter}
            onChange={(e) => setNote(e.target.value)}
          />
        </label>
        {s.waiting > 0 && <p className="hint">{t.ahead}</p>}
        {error && (
          <p className="hint" role="alert">
            {error}
          </p>
        )}
        <div className="choices">
          <button type="button" className="plain" onClick={onClose}>
            {t.cancel}
          </button>
          <button className="go" disabled={busy || s.waiting > 0}>
            {t.record}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
