import { useEffect, useRef, type ReactNode } from 'react'

/** A part of a long tab that a link can name. The target stays in view while the cards above it load, until the user acts. */
export function Anchor({ isTarget, children }: { isTarget: boolean; children: ReactNode }) {
  const ref = useRef<HTMLDivElement>(null)
  useEffect(() => {
    if (!isTarget) return
    const anchor = ref.current!
    const observer = new ResizeObserver(() => anchor.scrollIntoView())
    observer.observe(anchor.parentElement!)
    const listeners = new AbortController()
    const stop = () => {
      observer.disconnect()
      listeners.abort()
    }
    for (const type of ['wheel', 'pointerdown', 'keydown']) {
      addEventListener(type, stop, { signal: listeners.signal })
    }
    return stop
  }, [isTarget])
  return (
    <div ref={ref} className="card-stack">
      {children}
    </div>
  )
}
