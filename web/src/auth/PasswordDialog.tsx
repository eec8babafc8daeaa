import { useState, type FormEvent } from 'react'
import { identityChangedEvent } from '../api/http.ts'
import { useApp } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { changePassword, minPasswordLength } from './api.ts'

/** Changes the password of the account that is logged in. */
export function PasswordDialog({ name, onClose }: { name: string; onClose(): void }) {
  const { t } = useApp()
  const [account] = useState(name) // the session ends for a moment, and name with it
  const [state, setState] = useState<'editing' | 'busy' | 'changed'>('editing')
  const [error, setError] = useState('')

  const submit = async (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    const [oldPassword, newPassword, again] = new FormData(event.currentTarget).getAll(
      'password',
    ) as string[]
    if ([...newPassword].length < minPasswordLength) {
      return setError(t.passwordTooShort(minPasswordLength))
    }
    if (newPassword !== again) return setError(t.passwordsDiffer)
    if (newPassword === oldPassword) return setError(t.passwordUnchanged)

    setState('busy')
    const changed = await changePassword({ name: account, oldPassword, newPassword }).catch(
      () => null,
    )
    dispatchEvent(new Event(identityChangedEvent))
    setState(changed ? 'changed' : 'editing')
    if (!changed) setError(changed === null ? t.passwordFailed : t.wrongOldPassword)
  }

  const field = (label: string, autoComplete: string, autoFocus = false) => (
    <input
      name="password"
      type="password"
      aria-label={label}
      placeholder={label}
      autoComplete={autoComplete}
      autoFocus={autoFocus}
      required
    />
  )

  return (
    <Dialog title={t.changePassword} onClose={onClose} className="small">
      {state === 'changed' ? (
        <>
          <output>{t.passwordChanged}</output>
          <button className="button-primary" autoFocus onClick={onClose}>
            {t.passwordDone}
          </button>
        </>
      ) : (
        <>
          <p className="muted">{t.changePasswordHint(minPasswordLength)}</p>
          <form className="login" onSubmit={(event) => void submit(event)}>
            <input name="username" autoComplete="username" value={account} readOnly hidden />
            {field(t.oldPassword, 'current-password', true)}
            {field(t.newPassword, 'new-password')}
            {field(t.newPasswordAgain, 'new-password')}
            <button className="button-primary" disabled={state === 'busy'}>
              {t.changePassword}
            </button>
          </form>
          <p role="alert">{error}</p>
        </>
      )}
    </Dialog>
  )
}
