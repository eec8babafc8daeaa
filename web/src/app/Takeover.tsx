import { useState } from 'react'
import { call } from '../api/routes.ts'
import { NodeText } from '../problems/NodeText.tsx'
import { usePolled, useRequest } from '../ui/hooks.ts'
import { useApp } from './context.ts'

/** Milliseconds. */
const pollInterval = 5000

/** Says that a restored node leaves the plant's devices alone, and lets an admin confirm the takeover. */
export function Takeover() {
  const { t, role } = useApp()
  const [reloads, setReloads] = useState(0)
  const { value } = usePolled(() => call('GET /v1/takeover'), pollInterval, reloads)
  const { busy, error, run } = useRequest()
  if (!value?.pending) return null

  const confirm = async () => {
    await call('POST /v1/takeover', { body: {} })
    setReloads((n) => n + 1)
  }
  return (
    <div className="takeover">
      <p>
        <b>{t.takeover.title}</b> {t.takeover.hint}{' '}
        {error && (
          <b>
            <NodeText>{error}</NodeText>
          </b>
        )}
      </p>
      {role === 'admin' ? (
        <button className="button-secondary" disabled={busy} onClick={() => run(confirm)}>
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
