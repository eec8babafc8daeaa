// One list of results, kept current by the node's event stream.
import { toBoard, type Board } from './item.ts'
import { matches, queryOf, type Scope } from './lists.ts'
import { Refused, Stranger, type Node, type Ready } from '../api/client.ts'
import * as queues from './queue.ts'
import { apiFilter } from '../app/route.ts'
import type { QueueStatus, Result } from '../wire.ts'

const pageSize = 200
/** Pages that one search for a rare decision reads before the person has to ask for more. */
const mostPages = 10
/** Further arrivals are left to be fetched in their turn, so that an unattended page does not grow without end. */
const mostArrived = 1000
/** Events within so many milliseconds are drawn together: a bulk decision makes thousands. */
const drawEvery = 40
/** The grid renders every visible card each time. */
const drawGridEvery = 250

interface Owner {
  waits(b: Board): boolean
  /** The id of the result on the screen. */
  current(): string
  changed(): void
}

export class Feed {
  queue: queues.Queue
  loading = true
  status: QueueStatus = { open: 0, held: 0, claims: [] }
  ready?: Ready
  /** The node has not answered since then; milliseconds since 1970. */
  awaySince?: number
  /** Why the node refuses the filter. */
  error?: string
  /** Grows whenever the node is back, so that failed images are fetched again. */
  connection = 0

  /** The last request for a page failed. */
  failed = false

  private cursor = ''
  /** The last result of the last page. */
  private edge?: Board
  /** Changes that came while a page was on its way, which may be older than they are. */
  private overtaking?: Result[]
  /** States whose revision compares with those that come now. A restored database counts anew. */
  private comparable = new WeakSet<Board>()
  private timer?: ReturnType<typeof setTimeout>

  constructor(
    private readonly node: Node,
    readonly scope: Scope,
    private readonly owner: Owner,
  ) {
    this.queue = { ...queues.empty, newestFirst: scope.list === 'results' }
  }

  /** Returns the function that stops it. */
  start(): () => void {
    void this.refresh()
    // Without the verdict, which a decision changes: the stream would not say that the result has left.
    const { verdict, ...lasting } = this.scope.filter
    return this.node.watch(apiFilter(lasting), {
      opened: (resumed) => {
        this.connection++
        this.awaySince = undefined
        if (!resumed) this.comparable = new WeakSet()
        if (!resumed || this.loading || this.failed) void this.refresh()
        this.changedSoon()
      },
      lost: () => {
        this.status = { ...this.status, claims: [] }
        if (!this.overtaking) void this.refresh() // else a slow list would never come, and a silent node never count as away
      },
      result: (r) => {
        this.take(r)
        this.changedSoon()
      },
      status: (status) => {
        this.status = verdict ? { ...this.status, claims: status.claims } : status
        this.changedSoon()
      },
      health: (ready) => {
        this.ready = ready
        if (this.awaySince && !this.overtaking) void this.refresh()
        this.changedSoon()
      },
    })
  }

  private changedSoon(): void {
    this.timer ??= setTimeout(
      () => {
        this.timer = undefined
        this.owner.changed()
      },
      this.scope.grid ? drawGridEvery : drawEvery,
    )
  }

  find = (id: string) => this.queue.boards.find((b) => b.id === id)

  /** Answers and events overtake each other: the higher revision wins. */
  private newest(r: Result): Board {
    const known = this.find(r.id) ?? this.queue.arrived.find((b) => b.id === r.id)
    if (known && this.comparable.has(known) && BigInt(known.result.revision) > BigInt(r.revision))
      return known
    const b = toBoard(r)
    this.comparable.add(b)
    return b
  }

  /** Lists a result whether or not it belongs here. */
  put(r: Result): void {
    this.queue = queues.put(this.queue, this.newest(r))
  }

  /** Takes the newer state of a result if it is listed. */
  update(r: Result): void {
    if (this.find(r.id)) this.put(r)
  }

  private take(r: Result): void {
    this.overtaking?.push(r)
    if (this.find(r.id)) return this.put(r)
    const b = this.newest(r),
      { list, filter } = this.scope,
      arrived = this.queue.arrived.filter((x) => x.id !== r.id)
    const belongs =
      (list === 'results' ? !!filter.serial : this.owner.waits(b)) &&
      matches(b, filter) &&
      (filter.verdict?.toUpperCase().includes(b.verdict) ?? true)
    const onLaterPage = this.queue.more && !!this.edge && queues.order(this.queue)(this.edge, b) < 0
    if (belongs && !onLaterPage) arrived.push(b)
    const full = arrived.length >= mostArrived && !this.queue.more
    if (full) this.edge = b
    this.queue = { ...this.queue, arrived, more: this.queue.more || full }
  }

  /** Reads the first page anew, after changes may have been missed. */
  async refresh(): Promise<void> {
    this.node.ready().then(
      (ready) => {
        this.ready = ready
        this.changedSoon()
      },
      () => {
        /* the list says that it is away */
      },
    )
    await this.load(
      '',
      () => true,
      (page) => {
        const listed = new Set(page.boards.map((b) => b.id)),
          current = this.owner.current()
        this.queue = queues.refresh(
          this.queue,
          page,
          (b) => b.id === current || !this.owner.waits(b),
        )
        if (current && !listed.has(current)) this.reload(current)
      },
    )
  }

  /** Reads the next page. */
  async more(): Promise<void> {
    const isNews = (b: Board) => this.find(b.id)?.result.revision !== b.result.revision
    if (this.queue.more && !this.overtaking)
      await this.load(this.cursor, isNews, (page) => {
        this.queue = queues.append(this.queue, page)
      })
  }

  /** Reads pages until one has a wanted result. A later call cancels an earlier one. */
  private async load(
    cursor: string,
    wanted: (b: Board) => boolean,
    apply: (page: queues.Page) => void,
  ): Promise<void> {
    const overtaking: Result[] = (this.overtaking = [])
    this.failed = false
    try {
      for (let pages = 1; ; pages++) {
        const list = await this.node.list(queryOf(this.scope), pageSize, cursor)
        if (this.overtaking !== overtaking) return
        const all = list.results.map((r) => this.newest(r)),
          boards = all.filter((b) => matches(b, this.scope.filter))
        cursor = list.nextPageToken
        if (cursor && pages < mostPages && !boards.some(wanted)) continue
        if (this.awaySince) this.connection++
        if (this.scope.list !== 'results')
          this.status = {
            ...this.status,
            [this.scope.list === 'held' ? 'held' : 'open']: list.left,
          }
        this.cursor = cursor
        this.edge = all.at(-1)
        this.awaySince = this.error = undefined
        apply({ boards, more: cursor !== '' })
        if (this.loading) this.queue = queues.accept(this.queue)
        this.loading = false
        break
      }
    } catch (e) {
      if (this.overtaking !== overtaking) return
      if (e instanceof Refused) this.error = e.message
      this.failed = true
      this.missed(e)
    }
    this.overtaking = undefined
    for (const r of overtaking) this.take(r)
    this.owner.changed()
  }

  /** Asks again for a result. The stream does not say when an image is written or deleted. */
  reload(id: string): void {
    void this.node
      .result(id)
      .then(
        (r) => this.update(r),
        (e: unknown) => this.missed(e),
      )
      .then(() => this.changedSoon())
  }

  /** A node that refuses, or that wants a login, has answered. */
  missed(why: unknown): void {
    if (!(why instanceof Stranger || why instanceof Refused)) this.awaySince ??= Date.now()
  }
}
