// Images that are not there at the first attempt. All times are milliseconds.
import { useEffect, useState } from 'react'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'

/** In a cluster the image may be on a node that comes back while this page's stream never broke. */
const retryAfter = 10_000
const pendingEvery = 700

/** Whether an image has failed. That ends when the node is back, and after a while, so that it is fetched again. */
export function useFailure(): [boolean, (failed: boolean) => void] {
  const { connection } = useStation().s
  // A failure of an older connection is rendered too. Only that removes the broken image, which never loads by itself.
  const [failedOn, setFailedOn] = useState<number>(),
    failed = failedOn !== undefined
  useEffect(() => {
    if (!failed) return
    const timer = setTimeout(() => setFailedOn(undefined), failedOn === connection ? retryAfter : 0)
    return () => clearTimeout(timer)
  }, [failedOn, connection])
  return [failed, (has) => setFailedOn(has ? connection : undefined)]
}

/** Asks for a result on the screen until its image is written. */
export function usePendingImage(board: Board): void {
  const { station, s } = useStation()
  useEffect(() => {
    if (board.result.image?.state !== 'IMAGE_STATE_PENDING') return
    const timer = setTimeout(() => station.reload(board.id), pendingEvery)
    return () => clearTimeout(timer)
  }, [board, s.connection])
}
