import { useState, type FormEvent } from 'react'
import { useApp } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { TextPrompt } from '../ui/TextPrompt.tsx'
import { displayName, logIn, logOut } from './api.ts'
import type { Barrier } from './useIdentity.ts'
import type { Identity } from '../wire.gen.ts'

/** Asks for a name on a node that needs no login. onClose gets "" if the dialog is dismissed. */
export function OperatorDialog({ onClose }: { onClose(name: string): void }) {
  const { t, operator, snapshot } = useApp()
  const isNew = snapshot.readiness?.fresh && !operator
  const title = isNew ? t.firstStart.welcome : t.operatorPrompt
  return (
    <Dialog title={title} onClose={() => onClose('')} className="small">
      <p className="muted">{isNew ? t.firstStart.nameHint : t.operatorPromptHint}</p>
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

interface LoginProps {
  /** The node waits for its first account. */
  noAccount: boolean
  onLoggedIn(identity: Identity): void
  /** Lets the user dismiss the dialog, on a page that needs no login. */
  onClose?(): void
}

/** Without onClose it cannot be dismissed: after Esc it opens again. */
export function LoginDialog({ noAccount, onLoggedIn, onClose }: LoginProps) {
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
      onClose={onClose ?? (() => setDismissals((n) => n + 1))}
      className="small"
    >
      {!onClose && <p className="muted">{noAccount ? t.firstStart.noAccount : t.loginHint}</p>}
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
        {onClose && (
          <button type="button" className="button-secondary" onClick={onClose}>
            {t.cancel}
          </button>
        )}
      </form>
      <p role="alert">{error}</p>
    </Dialog>
  )
}

/** Takes the place of the login for a user of single sign-on. It cannot be dismissed either. */
export function BarrierDialog({ barrier }: { barrier: Barrier }) {
  const { t } = useApp()
  const [dismissals, setDismissals] = useState(0)
  const refused = barrier.kind === 'noAccess'
  return (
    <Dialog
      key={dismissals}
      title={t[barrier.kind]}
      onClose={() => setDismissals((n) => n + 1)}
      className="small"
    >
      <p>{refused ? t.noAccessHint : t.signOnEndedHint}</p>
      {refused && <p className="muted">{barrier.message}</p>}
      {/* The proxy answers a reload with its own login. */}
      <button className="button-primary" onClick={() => location.reload()}>
        {refused ? t.tryAgain : t.login}
      </button>
    </Dialog>
  )
}

/** Only the proxy can end a single sign-on. */
export const canLogOut = ({ sso, logoutUrl }: Identity) => !sso || Boolean(logoutUrl)

interface AccountProps {
  identity: Identity
  onClose(): void
}

/** Says who is logged in, and asks before the logout. */
export function AccountDialog({ identity, onClose }: AccountProps) {
  const { t } = useApp()
  const [failed, setFailed] = useState(false)

  const leave = async () => {
    try {
      await logOut()
    } catch {
      return setFailed(true)
    }
    sessionStorage.clear()
    if (identity.logoutUrl) location.assign(identity.logoutUrl)
    else location.reload()
  }

  return (
    <Dialog title={displayName(identity.name)} onClose={onClose} className="small">
      <p className="muted">
        {t.loggedIn(identity.lines.join(', '))} {identity.sso && t.signedOn}
      </p>
      {canLogOut(identity) && <UnsentWarning />}
      {failed && <p role="alert">{t.logoutFailed}</p>}
      <div className="choices">
        <button className="button-secondary" onClick={onClose}>
          {t.stay}
        </button>
        {canLogOut(identity) && (
          <button className="button-primary" onClick={() => void leave()}>
            {t.logout}
          </button>
        )}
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
