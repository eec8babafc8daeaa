// One browser tab and a node, joined by a network that delivers nothing until the test says so.
import { vi } from 'vitest'
import type { ApiClient } from '../src/api/client.ts'
import type { StreamListener } from '../src/api/stream.ts'
import { ReviewStore } from '../src/state/store.ts'
import type { Result } from '../src/wire.gen.ts'
import { createFakeNode, memoryStorage, queueScope } from './fakeNode.ts'

/** A request on its way to the node, or a response on its way back. */
interface Packet {
  deliver(): void | Promise<void>
  lose(): void
}

const networkMethods = [
  'listResults',
  'getResult',
  'findBySerial',
  'getReadiness',
  'claim',
  'removeClaim',
  'addDispositions',
] as const

/** Makes a reducer that changes its previous state throw. */
function deepFreeze(value: unknown): void {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return
  Object.freeze(value)
  for (const child of value instanceof Map ? value.values() : Object.values(value)) {
    deepFreeze(child)
  }
}

export class Simulation {
  readonly node
  store!: ReviewStore
  private packets: Packet[] = []
  /** Stream events are late, but in order. */
  private events: Result[] = []
  private listener?: StreamListener
  private tab = 0
  private readonly streamed = new Set<Result>()
  private readonly local = memoryStorage()
  private readonly session = memoryStorage()

  /** onChange is called after each event that changes the screen. */
  constructor(
    readonly results: Result[],
    private readonly onChange: (store: ReviewStore) => void = () => {},
  ) {
    this.node = createFakeNode(results)
    for (const result of results) this.streamed.add(result)
    this.reload()
  }

  /** Opens the page anew. Requests of the old page may still reach the node, but it gets no more responses. */
  reload(): void {
    vi.clearAllTimers()
    this.events = []
    const store = new ReviewStore(this.connect(++this.tab), this.local, this.session)
    this.store = store
    store.subscribe(() => {
      deepFreeze(store.getState())
      this.onChange(store)
    })
    store.dispatch({ type: 'operatorChanged', name: 'Li Na' })
    store.dispatch({ type: 'listOpened', scope: queueScope })
    store.dispatch({ type: 'attendanceChanged', attended: true })
  }

  private connect(tab: number): ApiClient {
    const api: ApiClient = { ...this.node }
    api.watchResults = (_, listener) => {
      this.listener = listener
      return () => {}
    }
    for (const name of networkMethods) {
      const handler = this.node[name] as (...args: unknown[]) => Promise<never>
      api[name] = (...args: unknown[]) => this.send(tab, () => handler(...args))
    }
    return api
  }

  private send<T>(tab: number, handle: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const lose = () => {
        if (tab === this.tab) reject(new Error('no answer'))
      }
      const deliver = async () => {
        const response = handle()
        await response.catch(() => {})
        const respond = () => {
          if (tab === this.tab) resolve(response)
        }
        this.packets.push({ deliver: respond, lose })
      }
      this.packets.push({ deliver, lose })
    })
  }

  /** Delivers or loses one of the packets in flight. */
  async movePacket(choice: number, fate: keyof Packet): Promise<void> {
    const [packet] = this.packets.splice(choice % this.packets.length, 1)
    await packet?.[fate]()
    await vi.advanceTimersByTimeAsync(0)
    this.collectEvents()
  }

  /** Puts the node's changes into the stream. */
  collectEvents(): void {
    for (const result of this.results.filter((r) => !this.streamed.has(r))) {
      this.streamed.add(result)
      this.events.push(result)
    }
  }

  deliverEvent(): void {
    const result = this.events.shift()
    if (result) this.listener?.result(result)
  }

  /** Delivers everything, in order, until the outbox is empty and nothing is in flight. */
  async drain(): Promise<void> {
    for (let round = 0; round < 100; round++) {
      while (this.packets.length > 0) await this.movePacket(0, 'deliver')
      while (this.events.length > 0) this.deliverEvent()
      await vi.advanceTimersByTimeAsync(1000)
      if (this.packets.length === 0 && this.store.getSnapshot().unsentCount === 0) return
    }
    throw new Error('the page does not come to rest')
  }
}
