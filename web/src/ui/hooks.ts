import { useEffect, useState } from 'react'
import { useStation } from '../app/context.ts'
import { productTexts } from '../products/text.ts'

export const useText = () => productTexts[useStation().language]

/** Calls load now, after each pause (milliseconds), and when key changes. A failure keeps the last value. */
export function usePolled<T>(
  load: () => Promise<T>,
  pause: number,
  key: unknown,
): { value?: T; error?: string } {
  const [state, setState] = useState<{ value?: T; error?: string }>({})
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>,
      over = false
    const poll = async () => {
      const next = await load().then(
        (value) => ({ value, error: undefined }),
        (e: Error) => ({ error: e.message }),
      )
      if (over) return
      setState((last) => ({ ...last, ...next }))
      timer = setTimeout(() => void poll(), pause)
    }
    void poll()
    return () => {
      over = true
      clearTimeout(timer)
    }
  }, [key, pause])
  return state
}

/** One request at a time, with its error. */
export function useRequest() {
  const [busy, setBusy] = useState(false),
    [error, setError] = useState('')
  const run = (request: () => Promise<void>) => {
    setBusy(true)
    setError('')
    void request()
      .catch((e: Error) => setError(e.message))
      .finally(() => setBusy(false))
  }
  return { busy, error, run }
}
