// The state of the review view. It is immutable: only the reducer makes a new one.
import type { Claim, QueueStatus, Readiness, Result } from '../wire.gen.ts'
import type { Display } from './display.ts'
import type { Disposition, ReviewItem } from './item.ts'
import type { Scope } from './lists.ts'
import type { Queue } from './queue.ts'

export interface State {
  /** Who decides. Empty while nobody is logged in. */
  operator: string
  /** Identifies the account and its lines, for which the feed was loaded. Empty until the node has said who it is. */
  viewer: string
  /** Somebody who may decide can see the selected item. Only then is it claimed. */
  attended: boolean
  feed: Feed
  selection: Selection
  outbox: Outbox
  claims: Claims
  history: UndoHistory
  bulk: Bulk
  scene: Scene
  notice?: Notice
  /** What the notice finishedMeanwhile is about. */
  leftItem?: ReviewItem
  /** The comment for the next decision. */
  note: string
  /** The last serial that was scanned or typed. */
  scanned: string
  overrulePrompt?: OverrulePrompt
  /** When undo was last pressed, by performance.now(). */
  lastUndoAt: number
  /** The last number given to a feed, a page load or a claim. Responses carry it, so that stale ones are recognised. */
  lastToken: number
  /** What is on the screen. It lags behind the feed until the next redraw, and decisions apply to it. */
  snapshot: Snapshot
}

/** One list of results, kept current by the node's event stream. */
export interface Feed {
  token: number
  scope: Scope
  queue: Queue
  status: QueueStatus
  readiness?: Readiness
  /** The first page has not arrived yet. */
  loading: boolean
  /** The page request in flight. */
  load?: PageLoad
  lastLoadFailed: boolean
  /** Why the node refuses the filter. */
  error?: string
  nextPageToken: string
  /** The last result that was fetched. Later ones belong to pages that are not loaded yet. */
  lastFetched?: ReviewItem
  /** Milliseconds since 1970. */
  unreachableSince?: number
  /** Grows whenever the node is back, so that failed images are fetched again. */
  connectionCount: number
  /** Grows whenever the stream could not resume. Revisions compare only within an epoch: a restore resets them. */
  epoch: number
  redrawScheduled: boolean
}

export interface PageLoad {
  token: number
  kind: 'first' | 'next'
  pagesRead: number
  /** Stream events since the request. They are replayed on the page, which may be older than they are. */
  concurrentEvents: Result[]
}

export interface Selection {
  /** Empty if there is nothing to show. */
  id: string
  defectIndex: number
  /** The page chose the item, so it may move on if somebody else has claimed it. */
  automatic: boolean
  /** The item needed review when it was opened. If it no longer does, somebody else has finished it. */
  wasOpen?: boolean
  /** The operator has come back to the item from another view or tab, and may not know what became of it. */
  resumed?: boolean
  /** The result that a link names, until it has arrived. Nothing else opens in its place. */
  link?: { id: string; fetching?: boolean; error?: string }
}

/** The dispositions of one key press. The node records all of them or none. */
export interface PendingDecision {
  id: string
  /** Its position in the outbox. A counter, because the browser's clock may be set back. */
  order: number
  resultID: string
  operator: string
  dispositions: Disposition[]
  /** The revision that the operator saw. An undo has none: it means the same on any revision. */
  revision?: string
  /** The fingerprint of the state that the operator saw. */
  fingerprint?: string
  /** The result has changed since, so the operator is asked again. */
  stale?: boolean
  /** The node has recorded it although it is stale, because it stops the part. */
  recorded?: boolean
  /** Why the node refused it. A person must send it again or discard it. */
  refusal?: string
}

export interface Outbox {
  decisions: PendingDecision[]
  sending: boolean
  /** Milliseconds of the last backoff. */
  retryDelay: number
}

export interface Claims {
  /** Identifies this tab to the node. */
  clientID: string
  /** By result id. */
  own: ReadonlyMap<string, { token: number; operator: string; answered: boolean }>
  /** By result id: the claim that was in the way, and when, by performance.now(). */
  denied: ReadonlyMap<string, { by: Claim; at: number }>
}

/** A decision that can be undone. A bulk decision has no result and no dispositions. */
export interface UndoStep {
  decisionID: string
  operator: string
  resultID: string
  defectIndex: number
  dispositionIDs: string[]
  bulk?: boolean
  /** How many parts it has taken off the list. */
  finished?: number
}

export interface UndoHistory {
  steps: UndoStep[]
  /** How many parts the author of the last step has finished. It includes the steps that are too old to undo. */
  decided?: { operator: string; parts: number }
}

export interface Bulk {
  running: boolean
  /** The token of the feed that is paused meanwhile. */
  pausedFeed?: number
  /** Of the last bulk decision, or of its undo. */
  progress: BulkProgress
}

export interface BulkProgress {
  recorded: number
  /** The names by which a person knows the skipped results. */
  skipped: string[]
}

/** What the operator has to look at before a key counts. */
export interface Scene {
  /** Grows whenever key changes. */
  id: number
  key: string
  display?: Display
}

/**
 * A decision that awaits confirmation, because it contradicts another person's, or because another person has finished
 * the item meanwhile. item is the state that was shown.
 */
export interface OverrulePrompt {
  decisionID: string
  item: ReviewItem
  mine: Disposition[]
  theirs: Disposition[]
  contradicts: boolean
}

/** Each notice is also the key of its text. */
export type Notice =
  | 'outboxFull'
  | 'outboxFree'
  | 'bulkRunning'
  | 'finishedMeanwhile'
  | 'noCalledDefect'
  | 'nothingToUndo'
  | 'operatorRequired'
  | 'repairOnOtherLine'
  | 'noHeatmap'
  | 'noReference'
  | 'noImageToDrawOn'
  | 'drawMissedDefect'
  | 'frozen'
  | 'stopped'
  | 'mismatched'
  | 'tooSoon'
  | 'tooFast'
  | 'imageMissing'
  | 'reasonWithoutImage'
  | 'unknownSerial'
  | 'noSimilarSerial'
  | 'searching'
  | 'noClassOnKey'
  | 'scanFailed'
  | 'readOnly'
  | 'bulkDone'
  | 'bulkUndoing'
  | 'bulkUndone'
  | 'undoFailed'
  | 'undoSingle'

/** What components render. */
export interface Snapshot {
  scope: Scope
  queue: Queue
  current?: ReviewItem
  defectIndex: number
  /** Results of the filter that await review, and that are held. */
  openCount: number
  heldCount: number
  /** By result id: the other person who has claimed it. */
  claimedByOthers: ReadonlyMap<string, string>
  bulkProgress: BulkProgress
  connectionCount: number
  error?: string
  loading: boolean
  unreachableSince?: number
  readiness?: Readiness
  notice?: Notice
  leftItem?: ReviewItem
  /** The decisions with which other people have finished the current item since it was opened. */
  finishedByOthers: Disposition[]
  note: string
  scanned: string
  sceneID: number
  /** Undefined while no key may count. */
  display?: Display
  overrulePrompt?: OverrulePrompt
  staleDecisions: PendingDecision[]
  refusedDecisions: PendingDecision[]
  /** Unsent decisions of people who are not logged in. */
  othersDecisions: PendingDecision[]
  unsentCount: number
  /** Parts that the operator has finished in this tab. */
  decidedCount: number
  /** Milliseconds since 1970. */
  now: number
}
