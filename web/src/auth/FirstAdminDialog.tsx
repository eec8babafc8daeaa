import { useEffect, useState, type FormEvent } from 'react'
import { messageOf } from '../api/errors.ts'
import { useApp } from '../app/context.ts'
import { navigate } from '../app/route.ts'
import { Dialog } from '../ui/Dialog.tsx'
import type { Identity } from '../wire.gen.ts'
import { createFirstAdmin, logIn, minPasswordLength, needsFirstAdmin } from './api.ts'
import { LoginDialog } from './AuthDialogs.tsx'

interface Props {
  /** Of the node's one-time link. */
  token?: string
  onLoggedIn(identity: Identity): void
  /** Lets the user dismiss the dialog, on a page that needs no login. */
  onClose?(): void
}

/** The login. While the node has no account, the holder of its one-time link creates one instead. */
export function EntryDialog({ token, onLoggedIn, onClose }: Props) {
  const [needed, setNeeded] = useState(Boolean(token))
  const check = () => void needsFirstAdmin().then(setNeeded, () => {})
  useEffect(check, [token])
  return needed && token ? (
    <FirstAdminDialog token={token} onLoggedIn={onLoggedIn} onClose={onClose} onFailed={check} />
  ) : (
    <LoginDialog noAccount={needed} onLoggedIn={onLoggedIn} onClose={onClose} />
  )
}

function FirstAdminDialog({
  token,
  onLoggedIn,
  onClose,
  onFailed,
}: Props & { token: string; onFailed(): void }) {
  const { t } = useApp()
  const [dismissals, setDismissals] = useState(0)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState('')

  const submit = async (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    const form = new FormData(event.currentTarget)
    const name = (form.get('username') as string).trim()
    const [password, again] = form.getAll('password') as string[]
    if ([...password].length < minPasswordLength) {
      return setError(t.passwordTooShort(minPasswordLength))
    }
    if (password !== again) return setError(t.passwordsDiffer)

    setBusy(true)
    try {
      await createFirstAdmin({ token, name, password })
      const identity = await logIn(name, password)
      navigate('start', {}, true) // without the token
      if (identity) return onLoggedIn(identity)
    } catch (failure) {
      setError(messageOf(failure))
    }
    setBusy(false)
    onFailed()
  }

  const password = (label: string) => (
    <input
      name="password"
      type="password"
      aria-label={label}
      placeholder={label}
      autoComplete="new-password"
      required
    />
  )

  return (
    <Dialog
      key={dismissals}
      title={t.firstStart.welcome}
      onClose={onClose ?? (() => setDismissals((n) => n + 1))}
      className="small"
      persistent
    >
      <p className="muted">{t.firstStart.adminHint(minPasswordLength)}</p>
      <form className="login" onSubmit={(event) => void submit(event)}>
        <input
          name="username"
          aria-label={t.userName}
          placeholder={t.userName}
          autoComplete="username"
          required
          autoFocus
        />
        {password(t.password)}
        {password(t.firstStart.passwordAgain)}
        <button className="button-primary" disabled={busy}>
          {t.firstStart.createAdmin}
        </button>
        {onClose && (
          <button type="button" className="button-secondary" onClick={onClose}>
            {t.firstStart.later}
          </button>
        )}
      </form>
      <p role="alert">{error}</p>
    </Dialog>
  )
}
