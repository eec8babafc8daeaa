import { useEffect, useRef, useState, type RefObject } from 'react'
import { gateErrorOf, type GateError } from '../api/http.ts'

/** A ref to the value of the latest render, for listeners that are registered once. */
export function useLatest<T>(value: T): RefObject<T> {
  const ref = useRef(value)
  ref.current = value
  return ref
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
        (error: Error) => ({ error: error.message }),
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

/** One request at a time, with its error. */
export function useRequest() {
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState('')
  const [gateError, setGateError] = useState<GateError>()
  const run = (request: () => Promise<void>) => {
    setBusy(true)
    setError('')
    setGateError(undefined)
    void request()
      .catch((error: Error) => {
        setError(error.message)
        setGateError(gateErrorOf(error))
      })
      .finally(() => setBusy(false))
  }
  return { busy, error, gateError, run }
}
