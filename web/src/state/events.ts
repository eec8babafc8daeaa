// The reducer's input (events) and output (effects). Both are plain data.
import type {
  Box,
  BulkDecisionResponse,
  ClaimResponse,
  ListResultsResponse,
  QueueStatus,
  Readiness,
  Result,
} from '../wire.gen.ts'
import type { Display } from './display.ts'
import type { DispositionKind } from './item.ts'
import type { Scope } from './lists.ts'
import type {
  BulkProgress,
  Notice,
  PendingDecision,
  State,
  UndoHistory,
  UndoStep,
} from './state.ts'

export type Failure =
  | { kind: 'refused'; status: number; message: string }
  | { kind: 'unauthenticated' }
  | { kind: 'unreachable' }

/** How a request ended. */
export type Reply<T> = { ok: true; value: T } | { ok: false; failure: Failure }

/** What an operator says of a defect. A missed one has a box. */
export interface NamedDefect {
  class: string
  /** Set if the class is one of a classifier's. */
  classNumber?: number
  code: string
  box: Box | null
}

/** The state of a result after a decision was sent. If it is stale, the decision was not recorded. */
export interface Delivery {
  result: Result
  stale: boolean
}

/** What the person at the screen did. decisionID is random, and at is a key's time by performance.now(). */
type UserEvent =
  | { type: 'operatorChanged'; name: string }
  | { type: 'viewerChanged'; viewer: string }
  | { type: 'attendanceChanged'; attended: boolean }
  | { type: 'listOpened'; scope: Scope }
  | { type: 'listClosed' }
  | { type: 'listScrolled'; index: number }
  | { type: 'arrivalsAccepted' }
  | { type: 'itemSelected'; id: string }
  | { type: 'itemStepped'; by: 1 | -1 }
  | { type: 'defectSelected'; index: number }
  | { type: 'defectStepped'; by: 1 | -1 }
  | { type: 'imageDisplayed'; sceneID: number; display: Display }
  | { type: 'reloadRequested'; id: string }
  | { type: 'noteChanged'; note: string }
  | { type: 'noticeChanged'; notice?: Notice }
  | { type: 'serialScanned'; serial: string }
  | {
      type: 'decisionMade'
      decisionID: string
      kind: DispositionKind
      at: number
      named?: NamedDefect
    }
  | { type: 'overruleAnswered'; confirmed: boolean }
  | { type: 'staleDecisionDismissed'; decision: PendingDecision }
  | { type: 'decisionDiscarded'; decisionID: string }
  | { type: 'undoPressed'; decisionID: string; at: number }
  | { type: 'retryPressed' }
  | { type: 'bulkStarted'; decisionID: string }

/** What the node's event stream reported. */
type StreamEvent =
  | { type: 'streamOpened'; resumed: boolean }
  | { type: 'streamLost' }
  | { type: 'resultStreamed'; result: Result }
  | { type: 'statusStreamed'; status: QueueStatus }
  | { type: 'readinessStreamed'; readiness: Readiness }

/** Responses. They arrive in any order. */
type ResponseEvent =
  | { type: 'pageLoaded'; token: number; reply: Reply<ListResultsResponse> }
  | { type: 'readinessLoaded'; token: number; reply: Reply<Readiness> }
  | { type: 'resultReloaded'; token: number; reply: Reply<Result> }
  | { type: 'linkedResultLoaded'; token: number; reply: Reply<Result> }
  | { type: 'undoneResultLoaded'; step: UndoStep; reply: Reply<Result> }
  | { type: 'serialLoaded'; serial: string; reply: Reply<Result[]> }
  | { type: 'claimAnswered'; id: string; token: number; reply: Reply<ClaimResponse> }
  | { type: 'decisionSent'; decision: PendingDecision; reply: Reply<Delivery> }
  | { type: 'bulkChunkRecorded'; decisionID: string; outcome: BulkProgress }
  | { type: 'bulkEnded'; ok: boolean }
  | { type: 'bulkWithdrawn'; decisionID: string; reply: Reply<BulkDecisionResponse> }
  | { type: 'recipeCacheChanged' }

type TimerEvent =
  { type: 'redrawDue' } | { type: 'resendDue' } | { type: 'claimRenewalDue'; id: string }

export type ReviewEvent = UserEvent | StreamEvent | ResponseEvent | TimerEvent

export type Effect =
  | { type: 'openStream'; filter: string }
  | { type: 'closeStream' }
  | { type: 'loadPage'; token: number; query: string; pageToken: string }
  | { type: 'loadReadiness'; token: number }
  | { type: 'reloadResult'; token: number; id: string }
  | { type: 'loadLinkedResult'; token: number; id: string }
  | { type: 'loadUndoneResult'; step: UndoStep }
  | { type: 'claim'; token: number; id: string; operator: string; clientID: string }
  | { type: 'removeClaim'; id: string; operator: string; clientID: string }
  | { type: 'sendDecision'; decision: PendingDecision }
  | { type: 'withdrawBulk'; decisionID: string; operator: string }
  | { type: 'storeDecision'; decision: PendingDecision }
  | { type: 'deleteDecision'; decisionID: string }
  | { type: 'storeHistory'; history: UndoHistory }
  /** It replaces a timer of the same name. delay is in milliseconds. */
  | { type: 'setTimer'; name: string; delay: number; event: TimerEvent }
  | { type: 'clearTimer'; name: string }

/** When an event happened, in milliseconds: by Date.now() and by performance.now(). */
export interface Clock {
  wall: number
  monotonic: number
}

/**
 * The work of one call of the reducer. state is a copy of the previous state and of each of its slices, so a handler
 * may assign to `state.note` or `state.feed.queue`. Anything deeper is shared and must be replaced, not changed.
 */
export interface Transition {
  state: State
  effects: Effect[]
  clock: Clock
}
