// One decision on many results. It bypasses the outbox: the operator waits for it.
import type { BulkDecisionResponse } from '../wire.gen.ts'
import type { Reply, Transition } from './events.ts'
import { startFeed } from './feed.ts'
import { pushStep, removeStep } from './history.ts'
import { openList } from './selection.ts'
import type { BulkProgress, Notice } from './state.ts'

const notFoundStatus = 404

function pushBulkStep(tx: Transition, decisionID: string): void {
  const { operator, bulk } = tx.state
  pushStep(tx, {
    decisionID,
    operator,
    bulk: true,
    finished: bulk.progress.recorded,
    resultID: '',
    defectIndex: 0,
    dispositionIDs: [],
  })
}

export function onBulkStarted(tx: Transition, decisionID: string): void {
  tx.state.bulk.progress = { recorded: 0, skipped: [] }
  // The step comes first, so that a decision that breaks off can be undone.
  pushBulkStep(tx, decisionID)
  tx.state.notice = undefined
  begin(tx)
}

export function onBulkChunkRecorded(
  tx: Transition,
  decisionID: string,
  outcome: BulkProgress,
): void {
  const { bulk } = tx.state
  bulk.progress = {
    recorded: bulk.progress.recorded + outcome.recorded,
    skipped: [...bulk.progress.skipped, ...outcome.skipped],
  }
  pushBulkStep(tx, decisionID)
}

export function onBulkEnded(tx: Transition, ok: boolean): void {
  if (ok) finish(tx, 'bulkDone')
  else abort(tx)
}

export function startBulkUndo(tx: Transition, decisionID: string): void {
  const { state } = tx
  if (state.bulk.running) {
    state.notice = 'bulkRunning'
    return
  }
  state.notice = 'bulkUndoing'
  begin(tx)
  tx.effects.push({ type: 'withdrawBulk', decisionID, operator: state.operator })
}

export function onBulkWithdrawn(
  tx: Transition,
  decisionID: string,
  reply: Reply<BulkDecisionResponse>,
): void {
  const neverRecorded =
    !reply.ok && reply.failure.kind === 'refused' && reply.failure.status === notFoundStatus
  if (!reply.ok && !neverRecorded) {
    abort(tx)
    tx.state.notice = 'undoFailed'
    return
  }
  removeStep(tx, decisionID)
  tx.state.bulk.progress = { recorded: reply.ok ? reply.value.recorded : 0, skipped: [] }
  finish(tx, 'bulkUndone')
}

/** Pauses a grid's stream. Following its own decision, it would load page after page and search them for each event. */
function begin({ state: { bulk, feed }, effects }: Transition): void {
  bulk.running = true
  bulk.pausedFeed = feed.scope.grid ? feed.token : undefined
  if (feed.scope.grid) effects.push({ type: 'closeStream' })
}

function finish(tx: Transition, notice: Notice): void {
  tx.state.bulk.running = false
  openList(tx, tx.state.feed.scope)
  tx.state.notice = notice
}

function abort(tx: Transition): void {
  const { bulk, feed } = tx.state
  bulk.running = false
  if (bulk.pausedFeed === feed.token) startFeed(tx)
}
