// Keeps the stops of the visible results current. The event stream reports only changes of a result itself, but a
// finding at another station, a failed challenge or a changed setting stops a part without changing its result.
import { useEffect } from 'react'
import { useApp } from '../app/context.ts'
import type { ReviewStore } from '../state/store.ts'
import { untilVisible } from '../ui/hooks.ts'

/** The pause between two rounds over the visible results. Milliseconds. */
const roundPause = 5000

/** One entry for each component that shows a result. */
const shown = new Set<{ id: string }>()

/** Call it in a component that shows a listed result. */
export function useCurrentStop(id: string): void {
  useEffect(() => {
    const entry = { id }
    shown.add(entry)
    return () => void shown.delete(entry)
  }, [id])
}

/** Asks for one result after the other, so that a full grid leaves the browser's connections to decisions. */
async function refreshShown(store: ReviewStore, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await new Promise((go) => setTimeout(go, roundPause))
    await untilVisible()
    for (const id of new Set([...shown].map((entry) => entry.id))) {
      if (!signal.aborted) await store.refreshStop(id)
    }
  }
}

/** Call it once, in the view that contains the components with useCurrentStop. */
export function useStopRefresh(): void {
  const { store } = useApp()
  useEffect(() => {
    const abort = new AbortController()
    void refreshShown(store, abort.signal)
    return () => abort.abort()
  }, [store])
}
