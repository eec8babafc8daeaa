// The review view's state as a pure function of events. Requests, timers and storage are in effects.ts.
import * as bulk from './bulk.ts'
import { requestClaim } from './claims.ts'
import * as decisions from './decisions.ts'
import type { Clock, Effect, ReviewEvent, Transition } from './events.ts'
import * as feed from './feed.ts'
import * as outbox from './outbox.ts'
import * as selection from './selection.ts'
import { publish } from './snapshot.ts'
import type { PendingDecision, State, UndoHistory } from './state.ts'

/** What the browser's storage keeps over a reload. */
export interface StoredState {
  clientID: string
  decisions: PendingDecision[]
  history: UndoHistory
}

/** These events can come by the thousand, so they reach the screen together, with the next redrawDue. */
const batchedEvents = new Set<ReviewEvent['type']>([
  'streamOpened',
  'streamLost',
  'resultStreamed',
  'statusStreamed',
  'readinessStreamed',
  'readinessLoaded',
  'resultReloaded',
])

export function initialState(stored: StoredState, clock: Clock): State {
  // publish adds the snapshot.
  const state = {
    operator: '',
    viewer: '',
    attended: false,
    feed: feed.createFeed(0, { list: 'queue', filter: {} }),
    selection: { id: '', defectIndex: 0, automatic: false },
    outbox: { decisions: stored.decisions, sending: false, retryDelay: 0 },
    claims: { clientID: stored.clientID, own: new Map(), denied: new Map() },
    history: stored.history,
    bulk: { running: false, progress: { recorded: 0, skipped: [] } },
    scene: { id: 0, key: '' },
    note: '',
    scanned: '',
    lastUndoAt: -Infinity,
    lastToken: 0,
  } satisfies Omit<State, 'snapshot'> as unknown as State
  publish({ state, effects: [], clock })
  return state
}

/** Returns the state after an event, and the effects to run, in order. It does not change its arguments. */
export function reduce(
  previous: State,
  event: ReviewEvent,
  clock: Clock,
): { state: State; effects: Effect[] } {
  const state = {
    ...previous,
    feed: { ...previous.feed },
    selection: { ...previous.selection },
    outbox: { ...previous.outbox },
    claims: { ...previous.claims },
    bulk: { ...previous.bulk },
  }
  const tx: Transition = { state, effects: [], clock }
  handle(tx, event)
  if (!batchedEvents.has(event.type)) publish(tx)
  return { state, effects: tx.effects }
}

function handle(tx: Transition, event: ReviewEvent): void {
  const { state } = tx
  switch (event.type) {
    // The person and the screen.
    case 'operatorChanged':
      return changeOperator(tx, event.name)
    case 'viewerChanged':
      return changeViewer(tx, event.viewer)
    case 'attendanceChanged':
      return selection.onAttendanceChanged(tx, event.attended)
    case 'imageDisplayed':
      if (event.sceneID === state.scene.id) state.scene = { ...state.scene, display: event.display }
      return
    case 'noteChanged':
      state.note = event.note
      return
    case 'noticeChanged':
      state.notice = event.notice
      return
    case 'retryPressed':
      outbox.resendAll(tx)
      return feed.loadFirstPage(tx)
    case 'recipeCacheChanged':
      return // the new snapshot makes components read the cache again

    // The list.
    case 'listOpened':
      return selection.openList(tx, event.scope)
    case 'listClosed':
      tx.effects.push({ type: 'closeStream' })
      return
    case 'listScrolled':
      return feed.loadNextPageIfNear(tx, event.index)
    case 'pageLoaded':
      if (feed.onPageLoaded(tx, event.token, event.reply)) selection.onFeedChanged(tx)
      return
    case 'readinessLoaded':
      return feed.onReadinessLoaded(tx, event.token, event.reply)
    case 'reloadRequested':
      return feed.reloadResult(tx, event.id)
    case 'resultReloaded':
      return feed.onResultReloaded(tx, event.token, event.reply)

    // The stream.
    case 'streamOpened':
      return feed.onStreamOpened(tx, event.resumed)
    case 'streamLost':
      return feed.onStreamLost(tx)
    case 'resultStreamed':
      return feed.onResultStreamed(tx, event.result)
    case 'statusStreamed':
      return feed.onStatusStreamed(tx, event.status)
    case 'readinessStreamed':
      return feed.onReadinessStreamed(tx, event.readiness)
    case 'redrawDue':
      state.feed.redrawScheduled = false
      return selection.onFeedChanged(tx)

    // The selection and its claim.
    case 'arrivalsAccepted':
      return selection.onArrivalsAccepted(tx)
    case 'itemSelected':
      return selection.selectItem(tx, event.id)
    case 'itemStepped':
      return selection.stepItem(tx, event.by)
    case 'defectSelected':
      return selection.selectDefect(tx, event.index)
    case 'defectStepped':
      return selection.stepDefect(tx, event.by)
    case 'linkedResultLoaded':
      return selection.onLinkedResultLoaded(tx, event.token, event.reply)
    case 'serialScanned':
      state.scanned = event.serial
      return
    case 'serialLoaded':
      return selection.onSerialLoaded(tx, event.serial, event.reply)
    case 'claimAnswered':
      return selection.onClaimAnswered(tx, event.id, event.token, event.reply)
    case 'claimRenewalDue':
      return requestClaim(tx, event.id)

    // Decisions.
    case 'decisionMade':
      return decisions.onDecisionMade(tx, event)
    case 'overruleAnswered':
      return decisions.onOverruleAnswered(tx, event.confirmed)
    case 'staleDecisionDismissed':
      return decisions.onStaleDecisionDismissed(tx, event.decision)
    case 'decisionDiscarded':
      return decisions.discardDecision(tx, event.decisionID)
    case 'undoPressed':
      return decisions.onUndoPressed(tx, event.decisionID, event.at)
    case 'undoneResultLoaded':
      return decisions.onUndoneResultLoaded(tx, event.step, event.reply)
    case 'decisionSent':
      return outbox.onDecisionSent(tx, event.decision, event.reply)
    case 'resendDue':
      return outbox.sendNext(tx)

    // Bulk decisions.
    case 'bulkStarted':
      return bulk.onBulkStarted(tx, event.decisionID)
    case 'bulkChunkRecorded':
      return bulk.onBulkChunkRecorded(tx, event.decisionID, event.outcome)
    case 'bulkEnded':
      return bulk.onBulkEnded(tx, event.ok)
    case 'bulkWithdrawn':
      return bulk.onBulkWithdrawn(tx, event.decisionID, event.reply)

    default:
      return event satisfies never
  }
}

function changeOperator(tx: Transition, name: string): void {
  const { state } = tx
  if (name === state.operator) return
  state.operator = name
  state.note = ''
  state.overrulePrompt = undefined
  outbox.resendAll(tx)
}

/** Loads the list anew, because another account may have access to other lines. */
function changeViewer(tx: Transition, viewer: string): void {
  const { state } = tx
  const previous = state.viewer
  state.viewer = viewer
  if (!previous || previous === viewer) return
  state.scanned = ''
  state.feed.status = { open: 0, held: 0, claims: [] }
  selection.openList(tx, state.feed.scope)
}
