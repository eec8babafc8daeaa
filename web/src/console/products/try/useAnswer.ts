import { useEffect, useState } from 'react'
import { messageOf } from '../../../api/errors.ts'

export interface Answer<T> {
  /** The latest answer. While pending, it is that of an earlier question. */
  value?: T
  error?: string
  pending: boolean
  retry(): void
}

/**
 * Asks the node whenever the function changes and has then stayed for a delay (milliseconds). It cancels the question
 * before. Without a function there is no answer.
 */
export function useAnswer<T>(ask?: (signal: AbortSignal) => Promise<T>, delay = 0): Answer<T> {
  const [last, setLast] = useState<{ to?: typeof ask; value?: T; error?: string }>({})
  const pending = ask !== undefined && last.to !== ask
  useEffect(() => {
    if (!pending) return
    const abort = new AbortController()
    const timer = setTimeout(async () => {
      const answer = await ask(abort.signal).then(
        (value) => ({ value }),
        (error: Error) => ({ error: messageOf(error) }),
      )
      if (!abort.signal.aborted) setLast({ to: ask, ...answer })
    }, delay)
    return () => {
      clearTimeout(timer)
      abort.abort()
    }
  }, [ask, pending])
  return {
    value: ask && last.value,
    error: ask && !pending ? last.error : undefined,
    pending,
    retry: () => setLast({}),
  }
}
