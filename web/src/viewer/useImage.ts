// Images that are not there at the first attempt. All times are milliseconds.
import { useEffect, useState } from 'react'
import { useApp } from '../app/context.ts'
import type { ReviewItem } from '../state/item.ts'

/** In a cluster the image may be on another node, which can come back without this page noticing. */
const retryDelay = 10_000
const pendingPollInterval = 700

/** Whether an image has failed to load. The flag clears after a reconnection or a delay, so that it is tried again. */
export function useImageFailure(): [boolean, (failed: boolean) => void] {
  const { connectionCount } = useApp().snapshot
  // A failure from before the reconnection is rendered too. Only that replaces the broken element, which never reloads.
  const [failedAtConnection, setFailedAtConnection] = useState<number>()
  useEffect(() => {
    if (failedAtConnection === undefined) return
    const delay = failedAtConnection === connectionCount ? retryDelay : 0
    const timer = setTimeout(() => setFailedAtConnection(undefined), delay)
    return () => clearTimeout(timer)
  }, [failedAtConnection, connectionCount])

  const setFailed = (failed: boolean) => setFailedAtConnection(failed ? connectionCount : undefined)
  return [failedAtConnection !== undefined, setFailed]
}

/** Polls a visible result until its image is written. */
export function usePendingImage(item: ReviewItem): void {
  const { store, snapshot } = useApp()
  useEffect(() => {
    if (item.result.image?.state !== 'IMAGE_STATE_PENDING') return
    const timer = setTimeout(
      () => store.dispatch({ type: 'reloadRequested', id: item.id }),
      pendingPollInterval,
    )
    return () => clearTimeout(timer)
  }, [store, item, snapshot.connectionCount])
}
