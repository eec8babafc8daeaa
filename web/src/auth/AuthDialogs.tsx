import { useState, type FormEvent } from 'react'
import { useApp } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { TextPrompt } from '../ui/TextPrompt.tsx'
import { logIn, logOut } from './api.ts'
import type { Identity } from '../wire.gen.ts'

/** Asks for a name on a node that needs no login. onClose gets "" if the dialog is dismissed. */
export function OperatorDialog({ onClose }: { onClose(name: string): void }) {
  const { t, operator } = useApp()
  return (
    <Dialog title={t.operatorPrompt} onClose={() => onClose('')} className="small">
      <p className="muted">{t.operatorPromptHint}</p>
      <UnsentWarning />
      <TextPrompt
        label={t.operatorName}
        initialValue={operator}
        submitLabel={t.begin}
        maxLength={60}
        onSubmit={onClose}
      />
    </Dialog>
  )
}

/** It cannot be dismissed: after Esc it opens again. */
export function LoginDialog({ onLoggedIn }: { onLoggedIn(identity: Identity): void }) {
  const { t } = useApp()
  const [dismissals, setDismissals] = useState(0)
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const [error, setError] = useState('')
  const [busy, setBusy] = useState(false)

  const submit = async (event: FormEvent) => {
    event.preventDefault()
    setBusy(true)
    const identity = await logIn(name, password).catch(() => null)
    setBusy(false)
    if (identity) return onLoggedIn(identity)
    setError(identity === null ? t.unreachable : t.wrongPassword)
    setPassword('')
  }

  return (
    <Dialog
      key={dismissals}
      title={t.login}
      onClose={() => setDismissals((n) => n + 1)}
      className="small"
    >
      <p className="muted">{t.loginHint}</p>
      <form className="login" onSubmit={(event) => void submit(event)}>
        <input
          aria-label={t.userName}
          placeholder={t.userName}
          value={name}
          autoComplete="username"
          required
          autoFocus
          onChange={(event) => setName(event.target.value)}
        />
        <input
          aria-label={t.password}
          placeholder={t.password}
          value={password}
          type="password"
          autoComplete="current-password"
          required
          onChange={(event) => setPassword(event.target.value)}
        />
        <button className="button-primary" disabled={busy}>
          {t.login}
        </button>
      </form>
      <p role="alert">{error}</p>
    </Dialog>
  )
}

export function LogoutDialog({ identity, onClose }: { identity: Identity; onClose(): void }) {
  const { t } = useApp()
  const [failed, setFailed] = useState(false)

  const leave = async () => {
    try {
      await logOut()
    } catch {
      return setFailed(true)
    }
    sessionStorage.clear()
    location.reload()
  }

  return (
    <Dialog title={identity.name} onClose={onClose} className="small">
      <p className="muted">{t.loggedIn(identity.lines.join(', '))}</p>
      <UnsentWarning />
      {failed && <p role="alert">{t.logoutFailed}</p>}
      <div className="choices">
        <button className="button-secondary" onClick={onClose}>
          {t.stay}
        </button>
        <button className="button-primary" onClick={() => void leave()}>
          {t.logout}
        </button>
      </div>
    </Dialog>
  )
}

/** Warns an operator who is about to leave unrecorded decisions behind. */
function UnsentWarning() {
  const { t, snapshot } = useApp()
  const count = snapshot.unsentCount + snapshot.refusedDecisions.length
  return count > 0 && <p className="hint">{t.unsent(count)}</p>
}
