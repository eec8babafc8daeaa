// The node's event stream, GET /v1/results/watch, with reconnection. All times are milliseconds.
import type { QueueStatus, Readiness, Result } from '../wire.gen.ts'
import { apiURL } from './routes.ts'

export interface StreamListener {
  /** resumed: no change was missed since the last connection. */
  opened(resumed: boolean): void
  /** Called after each failed attempt to reconnect. */
  lost(): void
  result(result: Result): void
  status(status: QueueStatus): void
  health(readiness: Readiness): void
}

/** The node sends an event every three seconds. A pulled cable causes no error, only silence. */
const idleTimeout = 15_000
const firstRetryDelay = 300
const laterRetryDelay = 3000
/** After a longer gap, loading the list again is cheaper than replaying the changes. */
const maxResumeGap = 10 * 60_000

/** Returns the function that closes the stream. */
export function watchResults(filter: URLSearchParams, listener: StreamListener): () => void {
  let source: EventSource | undefined
  let timer: ReturnType<typeof setTimeout>
  let cursor = ''
  let lastEventAt = 0
  let failures = 0

  function disconnect(): void {
    source?.close()
    clearTimeout(timer)
  }

  function resetIdleTimer(): void {
    clearTimeout(timer)
    timer = setTimeout(reconnectLater, idleTimeout)
  }

  function reconnectLater(): void {
    disconnect()
    failures++
    if (failures > 1) listener.lost()
    timer = setTimeout(connect, failures > 1 ? laterRetryDelay : firstRetryDelay)
  }

  function connect(): void {
    disconnect()
    // A browser has six HTTP/1.1 connections to a node for all its tabs, and each link from an MES opens a tab.
    if (document.hidden) return
    if (Date.now() - lastEventAt > maxResumeGap) cursor = ''

    const query = { flagged: true, status: true, cursor }
    const stream = new EventSource(apiURL('/v1/results/watch', { filter, query }))
    source = stream
    resetIdleTimer()
    stream.onopen = () => listener.opened(cursor !== '')
    stream.onerror = () => {
      // The node refused the request, as it does with a cursor from before a restore.
      if (stream.readyState === EventSource.CLOSED) cursor = ''
      reconnectLater()
    }
    for (const name of ['result', 'status', 'health'] as const) {
      stream.addEventListener(name, (event) => {
        cursor = event.lastEventId
        lastEventAt = Date.now()
        if (name === 'status') failures = 0
        resetIdleTimer()
        listener[name](JSON.parse(event.data as string) as never)
      })
    }
  }

  const closed = new AbortController()
  for (const name of ['visibilitychange', 'online', 'offline']) {
    addEventListener(name, connect, { signal: closed.signal })
  }
  connect()
  return () => {
    closed.abort()
    disconnect()
  }
}
