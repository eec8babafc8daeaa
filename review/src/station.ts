// The review station: queue, words and undo, joined with the node. Components read a snapshot and call its verbs.
import { isOfCall, overruled, said, stateOf, toBoard, type Board, type Kind, type Said, type Word } from './board.ts'
import { Refused, Stranger, type Node, type Ready } from './node.ts'
import { ahead, newID, Outbox, type Saying } from './outbox.ts'
import * as queues from './queue.ts'
import { dwell, unseen, type PictureState, type Sight } from './sight.ts'
import type { Box, ClassRule, Recipe } from './wire.ts'

/** Boards a page of the queue holds, and how near its end the next one is fetched. */
const pageSize = 200, near = 50
const every = 3000 // milliseconds between two looks at the node

/** Where the operator was at a decision: undo leads back there. */
interface Step { saying: string; author: string; board: string; call: number; words: string[] }

/** A decision that waits for its author's confirmation, with the board as it was shown. */
export interface Overruling { board: Board; words: Word[]; theirs: Word[] }

export type Notice = 'ahead' | 'noCall' | 'nothingToUndo' | 'name' | 'noHeatmap' | 'noReference' | 'noPicture' | 'draw'
  | 'tooSoon' | 'tooFast' | 'notDrawn' | 'unknownSerial' | 'scanFailed'

export interface Snapshot {
  queue: queues.Queue
  current?: Board
  call: number
  /** As the node counts them, with the words on their way taken into account. */
  left: number
  loading: boolean
  /** The node does not answer since then; milliseconds since 1970. */
  awaySince?: number
  ready?: Ready
  notice?: Notice
  note: string
  /** The last code that a barcode reader gave. */
  scanned: string
  /** Grows whenever the operator has something else to look at. */
  scene: number
  sight?: Sight
  overruling?: Overruling
  stale: Saying[]
  /** Unsent decisions of people who are not logged in. */
  ofOthers: Saying[]
  refused: Saying[]
  waiting: number
  decided: number
  now: number
}

/** What only a missed defect has. */
const nothing = { class: '', code: '', box: null }

export class Station {
  private queue = queues.empty
  private currentID = ''
  private call = 0
  private left = 0
  /** Whether the node counted a board into left. */
  private counted = new Map<string, boolean>()
  private readonly recorded = new WeakMap<Board, Said>()
  private loading = true
  private fetching = false
  private awaySince?: number
  private ready?: Ready
  private notice?: Notice
  private note = ''
  private author = ''
  private scanned = ''
  private scene = 0
  private subject = ''
  private sight?: Sight
  private overruling?: Overruling
  private undoneAt = -Infinity
  private changes = 0
  private history: Step[]
  private decided: number
  private readonly outbox: Outbox
  private readonly recipes = new Map<string, Recipe | null>()
  private readonly listeners = new Set<() => void>()
  private shot!: Snapshot
  private timer?: ReturnType<typeof setTimeout>

  constructor(private readonly node: Node, lasting: Storage, private readonly session: Storage) {
    const kept = JSON.parse(session.getItem('assay.steps') ?? '{}') as { history?: Step[]; decided?: number }
    this.history = kept.history ?? []
    this.decided = kept.decided ?? 0
    this.outbox = new Outbox(node, lasting, recorded => {
      this.changes++
      if (recorded) this.queue = queues.put(this.queue, toBoard(recorded))
      this.publish()
    })
    this.publish()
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

  /** Looks at the node now and every few seconds from then on. */
  start(): () => void {
    const look = async () => {
      await this.look()
      this.timer = setTimeout(() => void look(), every)
    }
    void look()
    return () => clearTimeout(this.timer)
  }

  said = (b: Board): Said => {
    const words = this.outbox?.wordsOn(b.id)
    return words?.length ? said(b, words) : this.saidThere(b)
  }
  /** By the words that the node has. Kept, for a queue has thousands of boards, and each key asks for all. */
  private saidThere(b: Board): Said {
    let s = this.recorded.get(b)
    if (!s) this.recorded.set(b, s = said(b, []))
    return s
  }
  private isOpen = (b: Board) => this.said(b).open

  /** The recipe that ruled on a board, once it has come. */
  recipeOf(b: Board | undefined): Recipe | undefined {
    const ref = b?.result.judgements.find(j => j.recipe?.name)?.recipe
    if (!ref) return
    const key = `${ref.name}/${ref.revision}`
    if (!this.recipes.has(key)) {
      this.recipes.set(key, null)
      this.node.recipe(ref.name, ref.revision).then(
        r => { this.recipes.set(key, r); this.publish() },
        e => { if (!(e instanceof Refused)) setTimeout(() => { this.recipes.delete(key); this.publish() }, every) })
    }
    return this.recipes.get(key) ?? undefined
  }

  /** What the recipe says of a class. */
  ruleOf(b: Board, className: string): ClassRule | undefined {
    const classes = this.recipeOf(b)?.classes
    return classes?.[className] ?? classes?.['*']
  }

  private publish(): void {
    const current = this.queue.boards.find(b => b.id === this.currentID)
    const subject = [current?.id, this.call, current?.result.judgements.length, this.decided, !this.overruling].join()
    if (subject !== this.subject) {
      this.subject = subject
      this.scene++
      this.sight = undefined
    }
    let left = this.left
    for (const b of this.queue.boards) {
      if (!this.counted.has(b.id)) this.counted.set(b.id, this.saidThere(b).open)
      left += Number(this.isOpen(b)) - Number(this.counted.get(b.id))
    }
    this.shot = {
      queue: this.queue, current, call: this.call, left: Math.max(0, left), loading: this.loading, awaySince: this.awaySince,
      ready: this.ready, notice: this.notice, note: this.note, refused: this.outbox?.refused ?? [], waiting: this.outbox?.waiting ?? 0,
      decided: this.decided, now: Date.now(), scanned: this.scanned, scene: this.scene, sight: this.sight,
      overruling: this.overruling, stale: this.outbox.stale, ofOthers: this.author ? this.outbox.ofOthers : [],
    }
    this.listeners.forEach(l => l())
  }

  private async look(): Promise<void> {
    const before = this.changes
    try {
      const [list, ready] = await Promise.all([this.node.open(pageSize), this.node.ready()])
      this.awaySince = undefined
      this.loading = false
      this.ready = ready
      // What was said while the answer was on its way is not in it: the next one will do.
      if (this.changes === before) {
        this.left = list.left
        this.counted = new Map()
        const page = { boards: list.results.map(toBoard), more: list.nextCursor !== '' }
        const gone = queues.vanished(this.queue, page, this.isOpen)
        this.queue = queues.refresh(this.queue, page, this.isOpen)
        for (const b of gone) this.fetch(b.id).catch(() => { /* the node does not answer: the next list tries again */ })
        if (!this.currentID || (!this.shot.current && this.queue.boards.length)) this.toNext('')
      }
      const current = this.shot.current
      if (current?.result.image?.state === 'IMAGE_STATE_PENDING') await this.fetch(current.id)
      // A decided board is in no list of open ones, and somebody else may decide it anew.
      else if (current && !this.isOpen(current)) this.fetch(current.id).catch(() => { /* the next look tries again */ })
    } catch (e) {
      this.missed(e)
    }
    this.publish()
  }

  /** An answer did not come. A node that wants to know who asks has answered. */
  private missed(why: unknown): void {
    if (!(why instanceof Stranger)) this.awaySince ??= Date.now()
  }

  private async fetch(id: string): Promise<Board> {
    const known = () => this.queue.boards.find(x => x.id === id)?.result.revision, before = known()
    const b = toBoard(await this.node.result(id))
    if (known() === before) this.queue = queues.put(this.queue, b) // else a newer answer has overtaken this one
    this.publish()
    return b
  }

  /** Asks again for a board whose picture did not come: its state says why. */
  reload(id: string): void { this.fetch(id).catch((e: unknown) => { this.missed(e); this.publish() }) }

  /** Fetches the next boards of a long queue when the operator comes near the end of those that are here. */
  async reached(index: number): Promise<void> {
    const last = this.queue.boards.at(-1)
    if (!this.queue.more || this.fetching || !last || index < this.queue.boards.length - near) return
    this.fetching = true
    try {
      const list = await this.node.open(pageSize, last.result.received ?? '')
      this.queue = queues.append(this.queue, { boards: list.results.map(toBoard), more: list.nextCursor !== '' })
    } catch { /* look tells when the node is away */ }
    this.fetching = false
    this.publish()
  }

  accept(): void {
    this.queue = queues.accept(this.queue)
    if (!this.shot.current || !this.isOpen(this.shot.current)) this.toNext(this.currentID)
    this.publish()
  }

  choose(id: string, call?: number): void {
    const b = this.queue.boards.find(x => x.id === id)
    if (!b) return
    this.currentID = id
    this.call = call ?? Math.max(0, this.said(b).calls.indexOf(undefined))
    this.notice = undefined
    this.publish()
    void this.reached(this.queue.boards.indexOf(b))
  }

  /** Opens the board with a scanned serial: its newest result that is undecided, else its newest. */
  async open(serial: string): Promise<void> {
    if (!serial) return
    this.scanned = serial
    const found = await this.node.withSerial(serial).catch((e: unknown) => (e instanceof Refused ? [] : undefined))
    if (this.scanned !== serial) return // another scan has overtaken it
    const boards = found?.map(toBoard) ?? this.queue.boards.filter(b => b.result.frame?.serial === serial).reverse()
    const board = boards.find(this.isOpen) ?? boards[0]
    if (!board) return this.tell(found ? 'unknownSerial' : 'scanFailed')
    this.queue = queues.put(this.queue, board)
    this.choose(board.id)
  }

  chooseCall(index: number): void {
    if (index >= 0 && index < (this.shot.current?.calls.length ?? 0)) this.choose(this.currentID, index)
  }

  step(by: 1 | -1): void {
    const n = this.shot.current?.calls.length ?? 0
    if (n) this.chooseCall((this.call + by + n) % n)
  }

  board(by: 1 | -1): void {
    const at = this.queue.boards.findIndex(b => b.id === this.currentID) + by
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
    const ofCall = isOfCall(kind)
    const call = b.calls[this.call]
    if (ofCall && !call) return this.tell('noCall')
    const early = !missed && unseen(this.sight, kind, at) // a missed defect was drawn on the picture
    if (early) return this.tell(early)
    const members = ofCall ? call.members : [{ judgement: 0, defectId: 0 }]
    const words = members.map(m => ({ id: newID(), kind, ...m, comment: this.note, of: '', ...(missed ?? nothing) }))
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
    this.chooseCall(this.shot.current?.calls.findIndex(c => c.members.some(m => m.judgement === word.judgement && m.defectId === word.defectId)) ?? 0)
  }

  private decide(b: Board, words: Word[]): void {
    const step = this.record(b.id, words, { revision: b.result.revision, seen: stateOf(b.result, this.outbox.wordsOn(b.id)) })
    if (!step) return
    this.note = ''
    this.decided++
    this.history = [...this.history, step].slice(-500)
    this.remember()
    const rest = this.said(b)
    const from = this.call + Number(words[0].kind !== 'escape') // the chosen defect still waits after a word on another
    const next = [...rest.calls.keys()].map(i => (from + i) % rest.calls.length).find(i => !rest.calls[i])
    if (rest.open && !rest.whole) this.choose(b.id, next ?? this.call)
    else this.toNext(b.id)
    this.publish()
  }

  /** Takes the last word back and leads to where it was said, also on a board that was left long ago. */
  async undo(at: number): Promise<void> {
    if (at - this.undoneAt < dwell) return this.tell('tooFast') // a trembling tap takes back one decision
    this.undoneAt = at
    const step = this.history.findLast(s => s.author === this.author)
    if (!step) return this.tell('nothingToUndo')
    const refused = this.outbox.refused.find(s => s.id === step.saying)
    if (refused) this.outbox.drop(refused.id)
    else if (!this.record(step.board, step.words.map(of => ({ id: newID(), kind: 'withdrawn', judgement: 0, defectId: 0, comment: '', of, ...nothing })))) return
    this.history = this.history.filter(s => s !== step)
    this.decided = Math.max(0, this.decided - 1)
    this.remember()
    if (!this.queue.boards.some(b => b.id === step.board)) await this.fetch(step.board).catch((e: unknown) => this.missed(e))
    this.choose(step.board, step.call)
  }

  retry(): void { this.outbox.retry(); void this.look() }
  drop(id: string): void {
    if (this.history.some(s => s.saying === id)) this.decided = Math.max(0, this.decided - 1)
    this.history = this.history.filter(s => s.saying !== id)
    this.remember()
    this.outbox.drop(id)
  }

  private record(board: string, words: Word[], on?: Pick<Saying, 'revision' | 'seen'>): Step | undefined {
    const operator = this.author
    if (!operator) return void this.tell('name')
    if (this.outbox.waiting >= ahead) return void this.tell('ahead')
    const saying = newID()
    this.notice = undefined
    this.outbox.add({ id: saying, board, operator, words, ...on })
    return { saying, author: operator, board, call: this.call, words: words.map(w => w.id) }
  }

  private remember(): void {
    this.session.setItem('assay.steps', JSON.stringify({ history: this.history, decided: this.decided }))
  }

  tell(notice: Notice | undefined): void {
    this.notice = notice
    this.publish()
  }

  private toNext(id: string): void {
    const next = queues.nextOpen(this.queue, id, this.isOpen)
    if (next) return this.choose(next.id)
    if (this.queue.arrived.length) {
      this.queue = queues.accept(this.queue)
      return this.toNext(id)
    }
    this.currentID = '' // nothing to do
    this.call = 0
  }
}
