import { useEffect, useRef, useState, type FormEvent, type ReactNode } from 'react'
import { Advice } from './EngineerDetails.tsx'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { node, user, type Me } from '../api/client.ts'
import type { Box, ListMembers } from '../wire.ts'

/** A modal dialog of the browser's own: it holds the focus and closes on Esc. A firm one outlasts a tap beside it. */
export function Dialog({
  title,
  onClose,
  children,
  className,
  firm,
}: {
  title: string
  onClose(): void
  children: ReactNode
  className?: string
  firm?: boolean
}) {
  const ref = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    ref.current?.showModal()
  }, [])
  return (
    <dialog
      ref={ref}
      className={className}
      aria-label={title}
      onClose={onClose}
      onClick={(e) => {
        if (!firm && e.target === ref.current) onClose()
      }}
    >
      <div className="inside">
        <h1>{title}</h1>
        {children}
      </div>
    </dialog>
  )
}

/** One line of text. Enter ends it, but not the Enter that ends a composition. */
function Ask({
  label,
  was,
  button,
  maxLength,
  onDone,
}: {
  label: string
  was: string
  button: string
  maxLength: number
  onDone(text: string): void
}) {
  const [text, setText] = useState(was)
  const submit = (e: FormEvent) => {
    e.preventDefault()
    onDone(text.trim())
  }
  return (
    <form onSubmit={submit}>
      <input
        aria-label={label}
        placeholder={label}
        value={text}
        maxLength={maxLength}
        autoFocus
        onChange={(e) => setText(e.target.value)}
        onKeyDown={(e) => {
          if (e.key === 'Enter' && (e.nativeEvent.isComposing || e.keyCode === 229))
            e.preventDefault()
        }}
      />
      <button className="go">{button}</button>
    </form>
  )
}

export function WhoDialog({ was, onClose }: { was: string; onClose(name: string): void }) {
  const { t } = useStation()
  return (
    <Dialog title={t.who} onClose={() => onClose('')} className="small">
      <p className="dim">{t.whoWhy}</p>
      <Unsent />
      <Ask label={t.name} was={was} button={t.begin} maxLength={60} onDone={onClose} />
    </Dialog>
  )
}

/** Asks who the user is, until the node knows. */
export function LoginDialog({ onDone }: { onDone(me: Me): void }) {
  const { t } = useStation()
  const [shown, setShown] = useState(0) // it opens again when Esc closed it
  const [name, setName] = useState(''),
    [password, setPassword] = useState('')
  const [trouble, setTrouble] = useState(''),
    [busy, setBusy] = useState(false)
  const submit = async (e: FormEvent) => {
    e.preventDefault()
    setBusy(true)
    const me = await user.login(name, password).catch(() => null)
    setBusy(false)
    if (me) return onDone(me)
    setTrouble(me === null ? t.away : t.wrongPassword)
    setPassword('')
  }
  return (
    <Dialog key={shown} title={t.login} onClose={() => setShown((n) => n + 1)} className="small">
      <p className="dim">{t.loginWhy}</p>
      <form className="login" onSubmit={(e) => void submit(e)}>
        <input
          aria-label={t.userName}
          placeholder={t.userName}
          value={name}
          autoComplete="username"
          required
          autoFocus
          onChange={(e) => setName(e.target.value)}
        />
        <input
          aria-label={t.password}
          placeholder={t.password}
          value={password}
          type="password"
          autoComplete="current-password"
          required
          onChange={(e) => setPassword(e.target.value)}
        />
        <button className="go" disabled={busy}>
          {t.login}
        </button>
      </form>
      <p role="alert">{trouble}</p>
    </Dialog>
  )
}

/** Warns who is about to leave decisions behind. */
function Unsent() {
  const { t, s } = useStation()
  const n = s.waiting + s.refused.length
  return n > 0 && <p className="hint">{t.unsent(n)}</p>
}

export function LogoutDialog({ me, onClose }: { me: Me; onClose(): void }) {
  const { t } = useStation()
  const [failed, setFailed] = useState(false)
  const leave = () =>
    user.logout().then(
      () => {
        sessionStorage.clear()
        location.reload()
      },
      () => setFailed(true),
    )
  return (
    <Dialog title={me.name} onClose={onClose} className="small">
      <p className="dim">{t.loggedIn(me.lines.join(', '))}</p>
      <Unsent />
      {failed && <p role="alert">{t.logoutFailed}</p>}
      <div className="choices">
        <button className="plain" onClick={onClose}>
          {t.stay}
        </button>
        <button className="go" onClick={() => void leave()}>
          {t.logout}
        </button>
      </div>
    </Dialog>
  )
}

export function NoteDialog({ onClose }: { onClose(): void }) {
  const { t, s, station } = useStation()
  // The node takes 1000 bytes; a Chinese character has three.
  return (
    <Dialog title={t.noteFor} onClose={onClose} className="small">
      <Ask
        label={t.note}
        was={s.note}
        button={t.keep}
        maxLength={330}
        onDone={(text) => {
          station.setNote(text)
          onClose()
        }}
      />
      <p className="dim">{t.noteHow}</p>
    </Dialog>
  )
}

/** What the drawn defect is: a class of the recipe, by its number or a click. */
export function MissedDialog({ board, box, onClose }: { board: Board; box: Box; onClose(): void }) {
  const { t, station, name } = useStation()
  const rules = station.recipeOf(board)?.classes ?? {}
  const classes = [
    ...new Set([
      ...Object.keys(rules).filter((c) => c !== '*' && !rules[c].ignore),
      ...board.calls.map((c) => c.class),
    ]),
  ]
  const say = (c: string) => {
    onClose()
    station.say('escape', performance.now(), { class: c, code: rules[c]?.code ?? '', box })
  }
  return (
    <Dialog title={t.whatIsIt} onClose={onClose} className="small">
      <div className="classes">
        {classes.map((c, i) => (
          <button
            key={c}
            className="plain"
            data-number={i + 1}
            autoFocus={i === 0}
            onClick={() => say(c)}
          >
            {i < 9 && <kbd>{i + 1}</kbd>} {name(board, c)}
          </button>
        ))}
        <button className="plain" autoFocus={!classes.length} onClick={() => say('')}>
          {t.otherClass}
        </button>
      </div>
    </Dialog>
  )
}

export function Help({ onClose }: { onClose(): void }) {
  const { t } = useStation()
  const groups: [string, [string, string][]][] = [
    [
      t.keysDecide,
      [
        ['F', t.false_call],
        ['D', t.real],
        ['S', t.kHold],
        ['⇧ F', t.judged_good],
        ['⇧ D', t.judged_bad],
        ['E', t.kMissed],
        ['N', t.kNote],
        ['U', t.kUndo],
      ],
    ],
    [
      t.keysMove,
      [
        ['1 – 9', t.kNumber],
        ['← →', t.kDefects],
        ['↑ ↓', t.kBoards],
      ],
    ],
    [
      t.keysSee,
      [
        [t.space, t.kReference],
        ['X', t.difference],
        ['B H', t.kBoxes],
        ['+ −', t.kZoom],
        ['0', t.kWhole],
        ['Z', t.kPixels],
        ['L', t.kLight],
      ],
    ],
  ]
  return (
    <Dialog title={t.help} onClose={onClose}>
      <div className="kcols">
        {groups.map(([head, keys]) => (
          <section key={head}>
            <h2>{head}</h2>
            <dl>
              {keys.map(([k, what]) => (
                <div key={k}>
                  <dt>
                    <kbd>{k}</kbd>
                  </dt>
                  <dd>{what}</dd>
                </div>
              ))}
            </dl>
          </section>
        ))}
      </div>
      <button className="go" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}

/** What each node has to do, as the one that is asked knows it, anew every second. */
export function Nodes({ onClose }: { onClose(): void }) {
  const { t } = useStation()
  const [all, setAll] = useState<ListMembers>()
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>,
      over = false
    const look = async () => {
      const got = await node.members().catch(() => undefined) // what was shown last stays, and the page says that the node is away
      if (over) return
      if (got) setAll(got)
      timer = setTimeout(() => void look(), 1000)
    }
    void look()
    return () => {
      over = true
      clearTimeout(timer)
    }
  }, [])
  return (
    <Dialog title={t.nodes} onClose={onClose}>
      {all && (
        <table>
          <thead>
            <tr>
              {[t.node, t.version, t.nodeWaiting, t.nodeJudging, t.nodeWait].map((h) => (
                <th key={h}>{h}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {all.members.map((m) => (
              <tr key={m.name}>
                <td>
                  {m.name}
                  {m.draining && ` (${t.draining})`}
                </td>
                <td>{m.version}</td>
                <td>{m.load?.waiting ?? '–'}</td>
                <td>{m.load?.inFlight ?? '–'}</td>
                <td>{m.load ? `${Math.round(1000 * parseFloat(m.load.wait ?? '0'))} ms` : '–'}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {all && <Advice lines={[...all.warnings, ...all.differences]} />}
      <button className="go" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}
