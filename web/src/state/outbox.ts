// Words on their way to the node. A word shows at once and is sent behind the scenes; until the node has it, it is kept
// in the browser, so that a reload or a node that is away loses none. A word has an id: sent twice it is still one
// word.
import { stateOf, type Word } from './item.ts'
import { Refused, staleStatus, type Node } from '../api/client.ts'
import type { Result } from '../wire.ts'

/** What one key said: all of it is recorded, or nothing. */
export interface Saying {
  id: string
  /** Its place in the outbox. A counter, for the browser's clock may be set back. */
  order?: number
  board: string
  operator: string
  words: Word[]
  /** The revision that the author saw. An undo has none: it means the same on any state. */
  revision?: string
  /** The state that the author saw, see stateOf. */
  seen?: string
  /** The board has changed since: the author is asked again. */
  stale?: boolean
  /** Why the node will not have it; a person must decide what becomes of it. */
  refused?: string
}

/** The page runs ahead of the node by so many sayings. */
export const ahead = 5

const prefix = 'assay.word.'

const isWaiting = (s: Saying) => s.refused === undefined && !s.stale

export class Outbox {
  private list: Saying[]
  private author = ''
  private sending = false
  private wait = 0
  private timer?: ReturnType<typeof setTimeout>

  constructor(
    private readonly node: Pick<Node, 'say' | 'result'>,
    /** One entry for each saying: two windows of one browser never write over each other's. */
    private readonly storage: Storage,
    private readonly changed: (recorded?: Result) => void,
  ) {
    this.list = read(storage)
  }

  /** Only this person's decisions are shown and sent from now on. Those of others wait for their authors. */
  setAuthor(name: string): void {
    this.author = name
    this.retry()
  }

  private get own(): Saying[] {
    return this.list.filter((s) => s.operator === this.author)
  }
  get ofOthers(): Saying[] {
    return this.list.filter((s) => s.operator !== this.author)
  }
  get refused(): Saying[] {
    return this.own.filter((s) => s.refused !== undefined)
  }
  get stale(): Saying[] {
    return this.own.filter((s) => s.stale)
  }
  /** How many the node has still to take. */
  get waiting(): number {
    return this.own.filter(isWaiting).length
  }

  wordsOn(board: string): Word[] {
    return this.own.filter((s) => s.board === board && isWaiting(s)).flatMap((s) => s.words)
  }

  add(s: Saying): void {
    s.order = 1 + Math.max(0, ...this.list.map((x) => x.order ?? 0))
    this.keep(s)
    this.list = [...this.list, s]
    this.changed()
    void this.send()
  }

  /** Takes a saying back that the node refused. */
  drop(id: string): void {
    this.remove(id)
    this.changed()
  }

  private remove(id: string): void {
    this.storage.removeItem(prefix + id)
    this.list = this.list.filter((s) => s.id !== id)
  }

  /** Sends now what waits, and again what was refused. */
  retry(): void {
    for (const s of this.refused) this.keep(Object.assign(s, { refused: undefined }))
    this.wait = 0
    this.changed()
    void this.send()
  }

  private keep(s: Saying): void {
    // What is stale is sent again after a reload, which fetches the board to ask about.
    // A full or forbidden storage costs the safety of a reload, not the word.
    try {
      this.storage.setItem(prefix + s.id, JSON.stringify({ ...s, stale: undefined }))
    } catch {
      /* it is still in the list */
    }
  }

  private async send(): Promise<void> {
    if (this.sending) return
    clearTimeout(this.timer)
    this.sending = true
    for (let s; (s = this.own.find(isWaiting));) {
      try {
        this.changed(await this.deliver(s))
        this.wait = 0
      } catch (e) {
        if (!(e instanceof Refused)) {
          this.wait = Math.min(10_000, this.wait * 2 || 500)
          this.timer = setTimeout(() => void this.send(), this.wait)
          break
        }
        this.keep(Object.assign(s, { refused: e.message }))
        this.changed()
      }
    }
    this.sending = false
  }

  /** Returns the board as the node has it afterwards. */
  private async deliver(s: Saying): Promise<Result> {
    try {
      const recorded = await this.node.say(s.board, s.operator, s.words, s.revision)
      this.remove(s.id)
      // The next decision was made on exactly this state, before the node had given it a revision.
      for (const next of this.list) {
        if (next.board === s.board && next.seen === stateOf(recorded))
          this.keep(Object.assign(next, { revision: recorded.revision }))
      }
      return recorded
    } catch (e) {
      if (!(e instanceof Refused) || e.status !== staleStatus) throw e
      const current = await this.node.result(s.board)
      s.stale = true
      const undo = this.list.find((x) => x.words[0].of === s.words[0].id)
      if (undo) for (const { id } of [s, undo]) this.remove(id) // nothing is left to ask about
      return current
    }
  }
}

function read(storage: Storage): Saying[] {
  const found: Saying[] = []
  for (let i = 0; i < storage.length; i++) {
    const key = storage.key(i)
    if (!key?.startsWith(prefix)) continue
    try {
      found.push(JSON.parse(storage.getItem(key) ?? '') as Saying)
    } catch {
      /* not ours */
    }
  }
  return found.sort((a, b) => (a.order ?? 0) - (b.order ?? 0) || (a.id < b.id ? -1 : 1))
}

/** crypto.randomUUID is missing where the page comes over plain HTTP from another machine. */
export const newID = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) =>
    b.toString(16).padStart(2, '0'),
  ).join('')
