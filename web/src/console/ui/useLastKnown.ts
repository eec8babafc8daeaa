import { useRef } from 'react'

/** The value, or while it is undefined, the last one that was not. It keeps a form mounted while the node does not list the form's subject. */
export function useLastKnown<T>(value: T | undefined): T | undefined {
  const last = useRef(value)
  if (value !== undefined) last.current = value
  return last.current
}
