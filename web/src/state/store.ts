// The review station: queue, words and undo, joined with the node. Components read a snapshot and call its verbs.
import {
  isOfCall,
  overruled,
  said,
  stateOf,
  toBoard,
  type Board,
  type Kind,
  type Said,
  type Word,
} from './item.ts'
import { Claims } from './claims.ts'
import { Feed } from './feed.ts'
import { History, type Step } from './history.ts'
import { waitsIn, type Scope } from './lists.ts'
import { Refused, type BulkKind, type Node } from '../api/client.ts'
import { ahead, newID, Outbox, type Saying } from './outbox.ts'
import * as queues from './queue.ts'
import { Recipes } from './recipeCache.ts'
import { dwell, unseen, type PictureState, type Sight } from './display.ts'
import type { Notice, Overruling, Snapshot } from './snapshot.ts'
import type { Box, BulkTarget, ClaimAnswer, ClassRule } from '../wire.ts'

/** How near the end of a list its next page is fetched. */
const near = 50
/** Results in one request of a bulk decision. */
const bulkSize = 250

/** What only a missed defect has. */
const nothing = { class: '', code: '', box: null }

export class Station {
  private feed: Feed
  private stopFeed?: () => void
  private currentID = ''
  /** The page chose the current result, so it may go on if somebody else has it. */
  private offered = false
  /** The result that a link names, until it has come. Nothing else opens in its place. */
  private linked?: { id: string; fetching?: boolean; error?: string }
  private attended = false
  private call = 0
  private readonly recorded = new WeakMap<Board, Said>()
  private bulk = { recorded: 0, skipped: 0 }
  private inBulk = false
  private notice?: Notice
  private note = ''
  private author = ''
  private scanned = ''
  private scene = 0
  private subject = ''
  private sight?: Sight
  private overruling?: Overruling
  private undoneAt = -Infinity
  private readonly history: History
  private readonly outbox: Outbox
  private readonly claims: Claims
  private readonly recipes: Recipes
  private readonly listeners = new Set<() => void>()
  private shot!: Snapshot

  constructor(
    private readonly node: Node,
    lasting: Storage,
    session: Storage,
  ) {
    this.history = new History(session)
    this.recipes = new Recipes(node, () => this.publish())
    this.claims = new Claims(node, session, (...answer) => this.claimed(...answer))
    this.feed = this.feedOf({ list: 'queue', filter: {} })
    this.outbox = new Outbox(node, lasting, (recorded) => {
      if (recorded)
        this.feed[this.outbox.stale.some((s) => s.board === recorded.id) ? 'put' : 'update'](
          recorded,
        )
      this.publish()
    })
    this.publish()
  }

  private get queue(): queues.Queue {
    return this.feed.queue
  }

  subscribe = (listener: () => void) => {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }
  snapshot = () => this.shot

  /** Says who decides from now on; empty where nobody is logged in. */
  setAuthor(name: string): void {
    if (name === this.author) return
    this.author = name
    this.note = ''
    this.overruling = undefined
    this.outbox.setAuthor(name)
  }

  /** The stage reports what it has put on the screen, and when on the clock of performance.now. */
  shown(scene: number, picture: PictureState, since: number): void {
    if (scene !== this.scene) return
    this.sight = { picture, since }
    this.publish()
  }

  /** Loads a list and keeps it current. Returns the function that stops that. */
  start(scope = this.feed.scope): () => void {
    this.stopFeed?.()
    const { ready, awaySince, status, find } = this.feed
    this.feed = Object.assign(this.feedOf(scope), { ready, awaySince, status })
    for (const b of this.outbox.stale.flatMap((s) => find(s.board) ?? [])) this.feed.put(b.result)
    this.currentID = ''
    this.linked = scope.id && !scope.grid ? { id: scope.id } : undefined
    this.overruling = undefined
    this.stopFeed = this.feed.start()
    this.tell(undefined)
    return () => this.stopFeed?.()
  }

  private feedOf(scope: Scope): Feed {
    return new Feed(this.node, scope, {
      waits: this.waits,
      current: () => this.currentID,
      changed: () => {
        if (this.linked) void this.openLinked(this.linked)
        else if (!this.currentID && !this.feed.loading) this.toNext('')
        this.publish()
      },
    })
  }

  private async openLinked(link: NonNullable<Station['linked']>): Promise<void> {
    if (link.fetching || link.error) return
    link.fetching = true
    const r = await this.node.result(link.id).catch((e: unknown) => {
      if (e instanceof Refused) link.error = e.message
    })
    link.fetching = false
    if (!r || this.linked !== link) return this.publish()
    this.feed.put(r)
    this.choose(r.id)
  }

  /** Says whether somebody who may decide can see the current result. Only then is it claimed. */
  attend(attended: boolean): void {
    this.attended = attended
    this.publish()
  }

  private claimed(id: string, first: boolean, answer?: ClaimAnswer): void {
    if (answer && answer.result.revision !== this.feed.find(id)?.result.revision)
      this.feed.update(answer.result)
    const b = this.feed.find(id)
    if (
      b &&
      answer &&
      first &&
      this.offered &&
      id === this.currentID &&
      !(answer.granted && this.waits(b))
    )
      this.toNext(id)
    this.publish()
  }

  said = (b: Board): Said => {
    const words = this.outbox?.wordsOn(b.id)
    return words?.length ? said(b, words) : this.saidThere(b)
  }
  /** By the words that the node has. Kept, for a queue has thousands of boards, and each key asks for all. */
  private saidThere(b: Board): Said {
    let s = this.recorded.get(b)
    if (!s) this.recorded.set(b, (s = said(b, [])))
    return s
  }
  private isOpen = (b: Board) => this.said(b).open
  waits = (b: Board): boolean => waitsIn(this.feed.scope.list, this.said(b))

  recipeOf = (b: Board | undefined) => b && this.recipes.of(b)

  /** What the recipe says of a class. */
  ruleOf(b: Board, className: string): ClassRule | undefined {
    const classes = this.recipeOf(b)?.classes
    return classes?.[className] ?? classes?.['*']
  }

  private publish(): void {
    const current = this.queue.boards.find((b) => b.id === this.currentID)
    const subject = [
      current?.id,
      this.call,
      current?.result.judgements.length,
      this.history.decided,
      !this.overruling,
    ].join()
    if (subject !== this.subject) {
      this.subject = subject
      this.scene++
      this.sight = undefined
    }
    const { scope, status, loading, awaySince, ready, connection, error } = this.feed,
      { boards, arrived, more } = this.queue
    const wanted = this.attended && current && (this.offered || this.waits(current))
    this.claims.hold(
      wanted ? current.id : '',
      this.author,
      (id) => this.outbox.wordsOn(id).length > 0,
    )
    // Until its claim is answered, an offered result may be somebody else's.
    const unclaimed = this.offered && !awaySince && this.claims.awaitsAnswer(this.currentID)
    // A list that is all here is counted here, with the decisions that are on their way.
    const count = (list: string, atNode: number) =>
      scope.list === list && !more && !loading
        ? boards.filter(this.waits).length + arrived.length
        : atNode
    this.shot = {
      scope,
      queue: this.queue,
      current,
      call: this.call,
      left: count('queue', status.open),
      held: count('held', status.held),
      loading: loading || !!this.linked,
      awaySince,
      ready,
      connection,
      error: error ?? this.linked?.error,
      bulk: this.bulk,
      others: this.claims.others(status.claims, this.author),
      notice: this.notice,
      note: this.note,
      refused: this.outbox.refused,
      waiting: this.outbox.waiting,
      decided: this.history.decided,
      now: Date.now(),
      scanned: this.scanned,
      scene: this.scene,
      sight: unclaimed ? undefined : this.sight,
      overruling: this.overruling,
      stale: this.outbox.stale,
      ofOthers: this.author ? this.outbox.ofOthers : [],
    }
    this.listeners.forEach((l) => l())
  }

  /** Asks again for a result whose image did not come: its state says why. */
  reload(id: string): void {
    this.feed.reload(id)
  }

  /** Fetches the next page of a long list when the operator comes near its end. */
  async reached(index: number): Promise<void> {
    if (index >= this.queue.boards.length - near) await this.feed.more()
  }

  accept(): void {
    this.feed.queue = queues.accept(this.queue)
    if (!this.shot.current || !this.waits(this.shot.current)) this.toNext(this.currentID)
    this.publish()
  }

  choose(id: string, call?: number, offered = false): void {
    const b = this.feed.find(id)
    if (!b) return
    const { calls } = this.said(b),
      { list, filter } = this.feed.scope
    const filtered = b.calls.findIndex(
      (c, i) => c.class === filter.class && (list === 'results' || !calls[i]),
    )
    this.currentID = id
    this.offered = offered
    this.call = call ?? (filtered >= 0 ? filtered : Math.max(0, calls.indexOf(undefined)))
    this.linked = undefined
    if (this.shot.current) this.notice = undefined // what was said on an empty screen is still news
    this.publish()
    void this.reached(this.queue.boards.indexOf(b))
  }

  /** Opens a serial's newest undecided result, else its newest. Returns whether the node has found one. */
  async open(serial: string): Promise<boolean> {
    if (!serial) return false
    this.scanned = serial
    const found = await this.node
      .withSerial(serial)
      .catch((e: unknown) => (e instanceof Refused ? [] : undefined))
    if (this.scanned !== serial) return false // another scan has overtaken it
    const boards =
      found?.map(toBoard) ??
      this.queue.boards.filter((b) => b.result.frame?.serial === serial).reverse()
    const board = boards.find(this.isOpen) ?? boards.at(0)
    if (board) {
      this.feed.put(board.result)
      this.choose(board.id)
    } else this.tell(found ? 'unknownSerial' : 'scanFailed')
    return !!found?.length
  }

  chooseCall(index: number): void {
    if (index >= 0 && index < (this.shot.current?.calls.length ?? 0))
      this.choose(this.currentID, index)
  }

  step(by: 1 | -1): void {
    const n = this.shot.current?.calls.length ?? 0
    if (n) this.chooseCall((this.call + by + n) % n)
  }

  board(by: 1 | -1): void {
    const at = this.queue.boards.findIndex((b) => b.id === this.currentID) + by
    if (this.queue.boards[at]) this.choose(this.queue.boards[at].id)
  }

  setNote(text: string): void {
    this.note = text
    this.publish()
  }

  /** Says a word on the chosen defect, on the whole board, or on a defect that nobody called, and goes on to what is undecided next. */
  say(kind: Kind, at: number, missed?: { class: string; code: string; box: Box }): void {
    const b = this.shot.current
    if (!b) return
    if (kind === 'judged_good' && b.frozen) return this.tell('frozen')
    const ofCall = isOfCall(kind)
    const call = b.calls[this.call]
    if (ofCall && !call) return this.tell('noCall')
    const early = !missed && unseen(this.shot.sight, kind, at) // a missed defect was drawn on the picture
    if (early) return this.tell(early)
    const members = ofCall ? call.members : [{ judgement: 0, defectId: 0 }]
    const words = members.map((m) => ({
      id: newID(),
      kind,
      ...m,
      comment: this.note,
      of: '',
      ...(missed ?? nothing),
    }))
    const theirs = overruled(b, this.author, words)
    if (!theirs.length) return this.decide(b, words)
    this.overruling = { board: b, words, theirs }
    this.tell(undefined)
  }

  /** Answers the question whether other people's decisions are to be overruled. */
  overrule(yes: boolean): void {
    const asked = this.overruling
    this.overruling = undefined
    if (yes && asked) this.decide(asked.board, asked.words)
    this.publish()
  }

  /** Gives up the stale decisions on a board, and shows it as it is now, at the defect that was meant. */
  lookAgain({ board, words: [word] }: Saying): void {
    for (const s of this.outbox.stale) if (s.board === board) this.drop(s.id)
    this.note = word.comment
    this.choose(board)
    this.chooseCall(
      this.shot.current?.calls.findIndex((c) =>
        c.members.some((m) => m.judgement === word.judgement && m.defectId === word.defectId),
      ) ?? 0,
    )
  }

  private decide(b: Board, words: Word[]): void {
    const step = this.record(b.id, words, {
      revision: b.result.revision,
      seen: stateOf(b.result, this.outbox.wordsOn(b.id)),
    })
    if (!step) return
    this.note = ''
    this.history.add(step)
    const rest = this.said(b)
    const from = this.call + Number(words[0].kind !== 'escape') // the chosen defect still waits after a word on another
    const next = [...rest.calls.keys()]
      .map((i) => (from + i) % rest.calls.length)
      .find((i) => !rest.calls[i])
    if (this.waits(b) && words[0].kind !== 'inconclusive') this.choose(b.id, next ?? this.call)
    else this.toNext(b.id)
    this.publish()
  }

  /** Takes the last word back and leads to where it was said, also on a board that was left long ago. */
  async undo(at: number): Promise<void> {
    if (at - this.undoneAt < dwell) return this.tell('tooFast') // a trembling tap takes back one decision
    this.undoneAt = at
    const step = this.history.last(this.author)
    if (!step) return this.tell('nothingToUndo')
    if (step.bulk) return this.undoBulk(step.saying)
    if (this.feed.scope.grid) return this.tell('undoSingle') // nobody would see which result it was
    const refused = this.outbox.refused.find((s) => s.id === step.saying)
    if (refused) this.outbox.drop(refused.id)
    else if (
      !this.record(
        step.board,
        step.words.map((of) => ({
          id: newID(),
          kind: 'withdrawn',
          judgement: 0,
          defectId: 0,
          comment: '',
          of,
          ...nothing,
        })),
      )
    )
      return
    this.history.remove(step.saying)
    if (!this.feed.find(step.board))
      await this.node.result(step.board).then(
        (r) => this.feed.put(r),
        (e: unknown) => this.feed.missed(e),
      )
    this.choose(step.board, step.call)
  }

  /** Records one decision on many results. After an error it may be repeated under the same id, or undone. */
  async decideBulk(
    id: string,
    kind: BulkKind,
    comment: string,
    results: BulkTarget[],
  ): Promise<void> {
    const operator = this.author
    this.history.add({ saying: id, author: operator, bulk: true, board: '', call: 0, words: [] })
    this.bulk = { recorded: 0, skipped: 0 }
    await this.duringBulk(async () => {
      for (let i = 0; i < results.length; i += bulkSize) {
        this.tell(undefined)
        const done = await this.node.decideBulk(id, {
          operator,
          kind,
          comment,
          results: results.slice(i, i + bulkSize),
        })
        this.bulk = {
          recorded: this.bulk.recorded + done.recorded,
          skipped: this.bulk.skipped + done.skipped.length,
        }
      }
    })
    this.start()
    this.tell('bulkDone')
  }

  /**
   * Pauses the grid's feed; after success the caller starts a new one. Following its own decision, the grid would load
   * page after page, and search them all for each event.
   */
  private async duringBulk<T>(work: () => Promise<T>): Promise<T> {
    const paused = this.feed.scope.grid ? this.feed : undefined
    if (paused) this.stopFeed?.()
    this.inBulk = true
    try {
      return await work()
    } catch (e) {
      if (paused === this.feed) this.stopFeed = this.feed.start()
      throw e
    } finally {
      this.inBulk = false
    }
  }

  private async undoBulk(id: string): Promise<void> {
    if (this.inBulk) return this.tell('ahead')
    this.tell('bulkUndoing')
    const done = await this.duringBulk(() => this.node.withdrawBulk(id, this.author)).catch(
      (e: unknown) => (e instanceof Refused && e.status === 404 ? { recorded: 0 } : undefined),
    )
    if (!done) return this.tell('undoFailed')
    this.history.remove(id)
    this.bulk = { recorded: done.recorded, skipped: 0 }
    this.start()
    this.tell('bulkUndone')
  }

  retry(): void {
    this.outbox.retry()
    void this.feed.refresh()
  }
  drop(id: string): void {
    this.history.remove(id)
    this.outbox.drop(id)
  }

  private record(
    board: string,
    words: Word[],
    on?: Pick<Saying, 'revision' | 'seen'>,
  ): Step | undefined {
    const operator = this.author
    if (!operator) return void this.tell('name')
    if (this.outbox.waiting >= ahead) return void this.tell('ahead')
    const saying = newID()
    this.notice = undefined
    this.outbox.add({ id: saying, board, operator, words, ...on })
    return { saying, author: operator, board, call: this.call, words: words.map((w) => w.id) }
  }

  tell(notice: Notice | undefined): void {
    this.notice = notice
    this.publish()
  }

  private toNext(id: string): void {
    const {
      scope: { list, grid, filter },
      status,
      failed,
    } = this.feed
    if (list === 'results') {
      // it is for looking things up: the page goes on only among the views of one serial
      const next =
        (filter.serial && queues.nextOpen(this.queue, id, this.waits)?.id) ||
        id ||
        this.queue.boards[0]?.id
      return grid ? undefined : this.choose(next)
    }
    const others = this.claims.others(status.claims, this.author)
    const next = queues.nextOpen(this.queue, id, (b) => this.waits(b) && !others.has(b.id))
    if (next) return grid ? undefined : this.choose(next.id, undefined, true)
    if (this.queue.arrived.length) {
      this.feed.queue = queues.accept(this.queue)
      return this.toNext(id)
    }
    this.currentID = '' // nothing to do
    this.call = 0
    if (!failed) void this.feed.more()
  }
}
