// Connects the reducer with React and with the outside world. Components render the snapshot and dispatch events.
import type { ApiClient, BulkKind } from '../api/client.ts'
import { randomID } from '../api/id.ts'
import type { BulkTarget, ClassRule } from '../wire.gen.ts'
import { EffectRunner, toReply } from './effects.ts'
import type { Clock, NamedDefect, ReviewEvent } from './events.ts'
import type { CalledDefect, DispositionKind, ReviewItem } from './item.ts'
import { findItem } from './queue.ts'
import { RecipeCache } from './recipeCache.ts'
import { initialState, reduce } from './reducer.ts'
import { rulesOf } from './rules.ts'
import { decisionsOf, needsReview } from './selectors.ts'
import type { Notice, State } from './state.ts'
import { stopOf } from './stop.ts'
import { BrowserStorage } from './storage.ts'

/** Results in one request of a bulk decision. */
const bulkChunkSize = 250

const readClock = (): Clock => ({ wall: Date.now(), monotonic: performance.now() })

export class ReviewStore {
  private state: State
  private readonly effects: EffectRunner
  private readonly recipes: RecipeCache
  private readonly listeners = new Set<() => void>()

  constructor(
    private readonly api: ApiClient,
    local: Storage,
    session: Storage,
  ) {
    const storage = new BrowserStorage(local, session)
    this.state = initialState(storage.load(), readClock())
    this.effects = new EffectRunner(api, storage, this.dispatch)
    this.recipes = new RecipeCache(api, () => this.dispatch({ type: 'recipeCacheChanged' }))
  }

  dispatch = (event: ReviewEvent): void => {
    const previous = this.state
    const { state, effects } = reduce(previous, event, readClock())
    this.state = state
    for (const effect of effects) this.effects.run(effect)
    if (state.snapshot === previous.snapshot) return
    for (const listener of this.listeners) listener()
  }

  subscribe = (listener: () => void) => {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  getState = () => this.state
  getSnapshot = () => this.state.snapshot

  decisionsOf = (item: ReviewItem) => decisionsOf(this.state, item)
  needsReview = (item: ReviewItem) => needsReview(this.state, item)
  recipeOf = (item: ReviewItem | undefined, defect?: CalledDefect) =>
    item && this.recipes.get(item, defect)

  /** The other person who is reviewing an item. */
  claimantOf(item: ReviewItem): string | undefined {
    return this.needsReview(item) ? this.state.snapshot.claimedByOthers.get(item.id) : undefined
  }

  ruleOf(item: ReviewItem, defect: CalledDefect): ClassRule | undefined {
    const rules = rulesOf(this.recipeOf(item), defect.tool)
    return rules[defect.class] ?? rules['*']
  }

  showNotice(notice: Notice): void {
    this.dispatch({ type: 'noticeChanged', notice })
  }

  clearNotice(): void {
    this.dispatch({ type: 'noticeChanged' })
  }

  loadMore(): void {
    this.dispatch({ type: 'listScrolled', index: Infinity })
  }

  /** Decides on the selected defect, on the whole item, or on a missed defect. at is by performance.now(). */
  decide(kind: DispositionKind, at: number, named?: NamedDefect): void {
    this.dispatch({ type: 'decisionMade', decisionID: randomID(), kind, at, named })
  }

  undo(at: number): void {
    this.dispatch({ type: 'undoPressed', decisionID: randomID(), at })
  }

  /** Opens a result of a serial. Returns whether the node has found one, and no later scan has superseded it. */
  async openSerial(serial: string): Promise<boolean> {
    if (!serial) return false
    this.dispatch({ type: 'serialScanned', serial })
    const reply = await toReply(this.api.findBySerial(serial))
    this.dispatch({ type: 'serialLoaded', serial, reply })
    return this.state.scanned === serial && reply.ok && reply.value.length > 0
  }

  /** Asks again whether a listed result's part is stopped. A failure changes nothing, and the stream reports it. */
  async refreshStop(id: string): Promise<void> {
    const { token, queue } = this.state.feed
    const known = findItem(queue, id)
    if (!known) return
    const reply = await toReply(this.api.getResult(id))
    // A state that has arrived meanwhile may be the newer one, and a stop has no revision that would tell.
    if (!reply.ok || findItem(this.state.feed.queue, id) !== known) return
    const hasChanged = JSON.stringify(stopOf(reply.value)) !== JSON.stringify(stopOf(known.result))
    if (hasChanged) this.dispatch({ type: 'resultReloaded', token, reply })
  }

  /** Records one decision on many results. After an error it may be repeated under the same id, or undone. */
  async decideBulk(
    decisionID: string,
    kind: BulkKind,
    comment: string,
    targets: BulkTarget[],
    nameOf = (id: string) => id,
  ): Promise<void> {
    const { operator } = this.state
    this.dispatch({ type: 'bulkStarted', decisionID })
    try {
      for (let i = 0; i < targets.length; i += bulkChunkSize) {
        const results = targets.slice(i, i + bulkChunkSize)
        const decision = { operator, kind, comment, results }
        const { recorded, skipped } = await this.api.decideBulk(decisionID, decision)
        const outcome = { recorded, skipped: skipped.map(nameOf) }
        this.dispatch({ type: 'bulkChunkRecorded', decisionID, outcome })
      }
    } catch (error) {
      this.dispatch({ type: 'bulkEnded', ok: false })
      throw error
    }
    this.dispatch({ type: 'bulkEnded', ok: true })
  }
}
