import { lazy, Suspense, useState } from 'react'
import { call } from '../api/routes.ts'
import { usePolled } from '../ui/hooks.ts'
import { useApp } from './context.ts'

const TakeoverDialog = lazy(() => import('../console/system/TakeoverDialog.tsx'))

/** Milliseconds. */
const pollInterval = 5000

/** Says that a restored node leaves the plant's devices alone, and lets an admin confirm the takeover. */
export function Takeover() {
  const { t, role } = useApp()
  const [reloads, setReloads] = useState(0)
  const [asks, setAsks] = useState(false)
  // Only an admin's answer lists the credentials. The dialog waits for an answer from after its opening, so that it
  // does not show the empty list from before the login, or a key that was just revoked.
  const load = async () => ({ ...(await call('GET /v1/takeover')), isForDialog: asks })
  const { value } = usePolled(load, pollInterval, `${reloads} ${asks}`)
  if (!value?.pending) return null

  const confirm = async () => {
    await call('POST /v1/takeover', { body: {} })
    setReloads((n) => n + 1)
  }
  return (
    <div className="takeover">
      <p>
        <b>{t.takeover.title}</b> {t.takeover.hint}
      </p>
      {asks && value.isForDialog && (
        <Suspense>
          <TakeoverDialog
            credentials={value.credentials}
            onConfirm={confirm}
            onClose={() => setAsks(false)}
          />
        </Suspense>
      )}
      {role === 'admin' ? (
        <button className="button-secondary" onClick={() => setAsks(true)}>
          {t.takeover.confirm}
        </button>
      ) : (
        <>
          {/* On a page without logins, the tab Backup leads to the admin's login. */}
          {role === 'local' ? (
            <a className="tool-button button-secondary" href="#system/backup">
              {t.takeover.logIn}
            </a>
          ) : (
            t.takeover.logIn
          )}{' '}
          {t.takeover.orRun} <code>assay takeover</code>
        </>
      )}
    </div>
  )
}
