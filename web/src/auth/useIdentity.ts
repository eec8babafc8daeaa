import { useEffect, useState } from 'react'
import { identityChangedEvent, loginRequiredEvent, RefusedError } from '../api/http.ts'
import { setPlantZone } from '../i18n/time.ts'
import { untilVisible } from '../ui/hooks.ts'
import { fetchIdentity } from './api.ts'
import type { Identity } from '../wire.gen.ts'

const retryDelay = 2000 // milliseconds
/**
 * Nothing reports that a proxy has ended a sign-on, that somebody else has logged in in another tab, or that the plant
 * has another time zone. Milliseconds.
 */
const checkDelay = 30_000

/** Why a password would not let the user in. */
export type Barrier = { kind: 'signOnEnded' } | { kind: 'noAccess'; message: string }

/** The user's identity: undefined until the node has answered, null without access. */
export function useIdentity() {
  const [identity, storeIdentity] = useState<Identity | null>()
  const setIdentity = (next: Identity | null) => {
    if (next) setPlantZone(next.timeZone)
    storeIdentity((old) => (JSON.stringify(old) === JSON.stringify(next) ? old : next))
  }
  const [barrier, setBarrier] = useState<Barrier>()
  useEffect(() => {
    const unmounted = new AbortController()
    let timer: ReturnType<typeof setTimeout>
    let sso = false

    async function load(): Promise<void> {
      clearTimeout(timer)
      try {
        const loaded = await fetchIdentity()
        if (unmounted.signal.aborted) return
        sso = loaded.sso ?? false
        setIdentity(loaded)
        setBarrier(undefined)
        loadLater(checkDelay)
      } catch (error) {
        if (unmounted.signal.aborted) return
        if (error instanceof RefusedError) {
          sso = true
          setIdentity(null)
          setBarrier({ kind: 'noAccess', message: error.message })
        }
        loadLater(retryDelay) // the node is unreachable, or the user is about to get access
      }
    }

    function loadLater(delay: number): void {
      clearTimeout(timer)
      timer = setTimeout(() => void untilVisible().then(load), delay)
    }

    function onLoginRequired(): void {
      setIdentity(null)
      setBarrier(sso ? { kind: 'signOnEnded' } : undefined)
      loadLater(retryDelay) // the refused request may be older than the login
    }

    addEventListener(loginRequiredEvent, onLoginRequired, { signal: unmounted.signal })
    addEventListener(identityChangedEvent, () => void load(), { signal: unmounted.signal })
    void load()
    return () => {
      unmounted.abort()
      clearTimeout(timer)
    }
  }, [])
  return { identity, setIdentity, barrier }
}
