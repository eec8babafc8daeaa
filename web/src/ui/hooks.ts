import { useEffect, useRef, useState, type RefObject } from 'react'
import { messageOf } from '../api/errors.ts'
import { gateErrorOf, type GateError, type UploadListener } from '../api/http.ts'

/** A ref to the value of the latest render, for listeners that are registered once. */
export function useLatest<T>(value: T): RefObject<T> {
  const ref = useRef(value)
  ref.current = value
  return ref
}

/** Call it before a repeated request, because a tab that nobody sees must not keep its session alive. */
export async function untilVisible(): Promise<void> {
  if (!document.hidden) return
  await new Promise((resolve) => addEventListener('visibilitychange', resolve, { once: true }))
}

/** Calls load now, after each interval (milliseconds), and when key changes. A failure keeps the last value. */
export function usePolled<T>(
  load: () => Promise<T>,
  interval: number,
  key: unknown,
): { value?: T; error?: string } {
  const [state, setState] = useState<{ value?: T; error?: string }>({})
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>
    let cancelled = false
    const poll = async () => {
      const next = await load().then(
        (value) => ({ value, error: undefined }),
        (error: Error) => ({ error: messageOf(error) }),
      )
      if (cancelled) return
      setState((last) => ({ ...last, ...next }))
      timer = setTimeout(() => void poll(), interval)
    }
    void poll()
    return () => {
      cancelled = true
      clearTimeout(timer)
    }
  }, [key, interval])
  return state
}

/** Options of a call that make it report its upload, and end when the user cancels. */
export interface Work {
  signal: AbortSignal
  onUpload: UploadListener
}

/** One request at a time, with its error. A request that passes its Work on can be cancelled. */
export function useRequest() {
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState('')
  const [gateError, setGateError] = useState<GateError>()
  const [uploaded, setUploaded] = useState<number>()
  const abort = useRef<AbortController>(null)
  const run = (request: (work: Work) => Promise<void>) => {
    abort.current = new AbortController()
    const { signal } = abort.current
    setBusy(true)
    setError('')
    setGateError(undefined)
    setUploaded(undefined)
    void request({ signal, onUpload: setUploaded })
      .catch((error: Error) => {
        if (signal.aborted) return
        setError(messageOf(error))
        setGateError(gateErrorOf(error))
      })
      .finally(() => setBusy(false))
  }
  return { busy, error, gateError, uploaded, run, cancel: () => abort.current?.abort() }
}

/** Milliseconds since a time of performance.now(), renewed twice a second. */
export function useElapsed(since: number): number {
  const [, setTicks] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => setTicks((n) => n + 1), 500)
    return () => clearInterval(timer)
  }, [])
  return performance.now() - since
}
