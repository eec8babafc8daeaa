import { useStation } from '../app/context.ts'
import type { Command } from '../keyboard/commands.ts'

/** The words as buttons, each with its key. */
export function Footer({ obey }: { obey(c: Command, at: number): void }) {
  const { t, s, mayDecide } = useStation()
  const off = !s.current || !mayDecide
  const big = (c: Command, cls: string, key: string, name: string, small: string) => (
    <button className={`key ${cls}`} disabled={off} onClick={(e) => obey(c, e.timeStamp)}>
      <kbd>{key}</kbd>
      <span>
        {name}
        <small>{small}</small>
      </span>
    </button>
  )
  const small = (c: Command, key: string, name: string, disabled = false) => (
    <button
      className="key q"
      title={name}
      disabled={disabled}
      onClick={(e) => obey(c, e.timeStamp)}
    >
      <kbd>{key}</kbd>
      <span className="w">{name}</span>
    </button>
  )
  return (
    <footer className="keys" data-picture={s.sight?.picture} data-since={s.sight?.since}>
      {big({ do: 'false_call' }, 'f', 'F', t.false_call, t.thisDefect)}
      {big({ do: 'real' }, 'd', 'D', t.real, t.thisDefect)}
      {big({ do: 'inconclusive' }, 's', 'S', t.inconclusive, t.hold)}
      {small({ do: 'judged_good' }, '⇧F', t.judged_good, off || s.current?.frozen)}
      {small({ do: 'judged_bad' }, '⇧D', t.judged_bad, off)}
      <span className="grow dim">{s.waiting ? t.sending(s.waiting) : ''}</span>
      <Notice />
      {small({ do: 'escape' }, 'E', t.escape, off)}
      {small({ do: 'note' }, 'N', t.note, off)}
      {small({ do: 'undo' }, 'U', t.undo)}
      {small({ do: 'help' }, '?', t.help)}
    </footer>
  )
}

/** What became of the last key, or the note for the next decision. */
export function Notice() {
  const {
    t,
    s: { notice, note, scanned, bulk },
  } = useStation()
  const text =
    notice === 'bulkDone' || notice === 'bulkUndone'
      ? t[notice](bulk.recorded, bulk.skipped)
      : notice && t[notice === 'name' ? 'name_' : notice]
  return (
    <span className="notice" role="status">
      {typeof text === 'function' ? text(scanned) : (text ?? (note && `${t.note}: ${note}`))}
    </span>
  )
}
