// The node's event stream, GET /v1/results/watch, kept open. All times are milliseconds.
import type { Ready } from './client.ts'
import type { QueueStatus, Result } from '../wire.ts'

export interface Listener {
  /** resumed: no change was missed since the last connection. */
  opened(resumed: boolean): void
  /** Called after each attempt to reconnect that fails. */
  lost(): void
  result(r: Result): void
  status(s: QueueStatus): void
  health(r: Ready): void
}

/** The node sends an event every three seconds. A pulled cable causes no error, only silence. */
const silence = 15_000
const firstRetry = 300,
  laterRetry = 3000
/** After a longer gap a new list is cheaper than all the changes. */
const longestGap = 10 * 60_000

/** Returns the function that ends it. */
export function watch(filter: URLSearchParams, on: Listener): () => void {
  let source: EventSource | undefined,
    timer: ReturnType<typeof setTimeout>,
    cursor = '',
    heardAt = 0,
    failures = 0
  const close = () => {
    source?.close()
    clearTimeout(timer)
  }
  const expectEvent = () => {
    clearTimeout(timer)
    timer = setTimeout(fail, silence)
  }

  function fail(): void {
    close()
    if (failures++) on.lost()
    timer = setTimeout(connect, failures > 1 ? laterRetry : firstRetry)
  }

  function connect(): void {
    close()
    // A browser has six HTTP/1.1 connections to a node for all its tabs, and each link from an MES opens a tab.
    if (document.hidden) return
    if (Date.now() - heardAt > longestGap) cursor = ''
    const stream = (source = new EventSource(
      `/v1/results/watch?${new URLSearchParams([...filter, ['flagged', 'true'], ['status', 'true'], ['cursor', cursor]])}`,
    ))
    expectEvent()
    stream.onopen = () => on.opened(cursor !== '')
    stream.onerror = () => {
      if (stream.readyState === EventSource.CLOSED) cursor = '' // refused, as a cursor is after a restore
      fail()
    }
    for (const name of ['result', 'status', 'health'] as const) {
      stream.addEventListener(name, (e) => {
        cursor = e.lastEventId
        heardAt = Date.now()
        if (name === 'status') failures = 0
        expectEvent()
        on[name](JSON.parse(e.data as string) as never)
      })
    }
  }

  const ended = new AbortController()
  for (const event of ['visibilitychange', 'online', 'offline'])
    addEventListener(event, connect, { signal: ended.signal })
  connect()
  return () => {
    ended.abort()
    close()
  }
}
