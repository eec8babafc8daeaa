import { useEffect, useState } from 'react'
import { identityChangedEvent, loginRequiredEvent } from '../api/http.ts'
import { fetchIdentity } from './api.ts'
import type { Identity } from '../wire.gen.ts'

const retryDelay = 2000 // milliseconds

/** The user's identity: undefined until the node has answered, null if a login is needed. */
export function useIdentity(): [Identity | null | undefined, (identity: Identity) => void] {
  const [identity, setIdentity] = useState<Identity | null>()
  useEffect(() => {
    const unmounted = new AbortController()
    let timer: ReturnType<typeof setTimeout>

    async function load(): Promise<void> {
      clearTimeout(timer)
      const loaded = await fetchIdentity().catch(() => undefined)
      if (unmounted.signal.aborted) return
      if (loaded) setIdentity(loaded)
      else loadLater() // the node is unreachable, or the user is about to log in
    }

    function loadLater(): void {
      clearTimeout(timer)
      timer = setTimeout(() => void load(), retryDelay)
    }

    function onLoginRequired(): void {
      setIdentity(null)
      loadLater() // the refused request may be older than the login
    }

    addEventListener(loginRequiredEvent, onLoginRequired, { signal: unmounted.signal })
    addEventListener(identityChangedEvent, () => void load(), { signal: unmounted.signal })
    void load()
    return () => {
      unmounted.abort()
      clearTimeout(timer)
    }
  }, [])
  return [identity, setIdentity]
}
