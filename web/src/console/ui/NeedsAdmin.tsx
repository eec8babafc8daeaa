import { useEffect, useState } from 'react'
import { identityChangedEvent } from '../../api/http.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { LoginDialog } from '../../auth/AuthDialogs.tsx'
import { texts } from '../i18n/index.ts'
import { Note } from './layout.tsx'
import { useResource } from './useResource.ts'
import { useTexts } from './useTexts.ts'

const reloadIdentity = () => void dispatchEvent(new Event(identityChangedEvent))

/** Stands in for what only an admin may do. On a page without logins, it leads to the one-time link or to the login. */
export function NeedsAdmin() {
  const isLocal = useApp().role === 'local'
  const text = useTexts(texts)
  const link = useResource(isLocal ? apiURL('/v1/first-admin') : undefined, 2000).value
  const [logsIn, setLogsIn] = useState(false)
  // The link opens in another tab, whose login also counts for this one.
  useEffect(() => {
    if (link && !link.needed) reloadIdentity()
  }, [link])
  if (!link) return <Note tone="neutral">{text.onlyAdmin}</Note>
  if (link.needed) {
    return (
      <Note tone="neutral">
        <b>{text.createAdmin}</b> {text.createAdminHint}
      </Note>
    )
  }
  return (
    <Note tone="neutral">
      <div className="button-row">
        <p className="grow">
          <b>{text.onlyAdmin}</b> {text.lostAdminHint}{' '}
          <code>assay users add NAME --role admin</code>
        </p>
        <button type="button" className="button-secondary" onClick={() => setLogsIn(true)}>
          {text.logInAsAdmin}
        </button>
      </div>
      {logsIn && (
        <LoginDialog
          noAccount={false}
          onLoggedIn={reloadIdentity}
          onClose={() => setLogsIn(false)}
        />
      )}
    </Note>
  )
}
