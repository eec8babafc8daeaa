// The outbox of decisions. A decision shows at once, and stays in the browser's storage until the node has recorded it.
// Decisions are sent one at a time, in order. Their ids make a repeated request idempotent.
import type { Result } from '../wire.gen.ts'
import type { Delivery, Reply, Transition } from './events.ts'
import { putResult, reloadResult, updateResult } from './feed.ts'
import { fingerprint, hadDisposition } from './item.ts'
import { isRefused, ownDecisions, staleDecisions, unsentDecisions } from './selectors.ts'
import type { PendingDecision } from './state.ts'

/** With this many unsent decisions the page takes no more, so that nobody works for long in vain. */
export const maxUnsent = 5

/** The bounds of the exponential backoff, in milliseconds. */
const minRetryDelay = 500
const maxRetryDelay = 10_000

export function enqueue(tx: Transition, added: Omit<PendingDecision, 'order'>): void {
  const { outbox } = tx.state
  const decision = { ...added, order: 1 + Math.max(0, ...outbox.decisions.map((d) => d.order)) }
  outbox.decisions = [...outbox.decisions, decision]
  tx.effects.push({ type: 'storeDecision', decision })
  sendNext(tx)
}

export function removeDecision(
  { state: { outbox }, effects }: Transition,
  decisionID: string,
): void {
  outbox.decisions = outbox.decisions.filter((d) => d.id !== decisionID)
  effects.push({ type: 'deleteDecision', decisionID })
}

function replaceDecision(
  { state: { outbox }, effects }: Transition,
  decision: PendingDecision,
): void {
  outbox.decisions = outbox.decisions.map((d) => (d.id === decision.id ? decision : d))
  effects.push({ type: 'storeDecision', decision })
}

/** Sends the unsent decisions now, and the refused ones again. */
export function resendAll(tx: Transition): void {
  for (const decision of ownDecisions(tx.state).filter(isRefused)) {
    replaceDecision(tx, { ...decision, refusal: undefined })
  }
  tx.state.outbox.retryDelay = 0
  sendNext(tx)
}

export function sendNext({ state, effects }: Transition): void {
  if (state.outbox.sending) return
  effects.push({ type: 'clearTimer', name: 'resend' })

  const decision = unsentDecisions(state).at(0)
  if (!decision) return
  state.outbox.sending = true
  effects.push({ type: 'sendDecision', decision })
}

export function onDecisionSent(
  tx: Transition,
  decision: PendingDecision,
  reply: Reply<Delivery>,
): void {
  const { outbox } = tx.state
  outbox.sending = false
  if (reply.ok) {
    outbox.retryDelay = 0
    onDelivered(tx, decision, reply.value)
    if (tx.state.notice === 'outboxFull') tx.state.notice = 'outboxFree'
  } else if (reply.failure.kind === 'refused') {
    replaceDecision(tx, { ...decision, refusal: reply.failure.message })
    // The image may have been deleted since it was shown, which the feed does not report.
    reloadResult(tx, decision.resultID)
  } else {
    outbox.retryDelay = Math.min(maxRetryDelay, outbox.retryDelay * 2 || minRetryDelay)
    tx.effects.push({
      type: 'setTimer',
      name: 'resend',
      delay: outbox.retryDelay,
      event: { type: 'resendDue' },
    })
    return
  }
  sendNext(tx)
}

function onDelivered(tx: Transition, decision: PendingDecision, { result, stale }: Delivery): void {
  if (stale) {
    markStale(tx, decision)
  } else if (crossedAnother(decision, result) && !undoOf(tx, decision)) {
    replaceDecision(tx, { ...decision, stale: true, recorded: true })
  } else {
    removeDecision(tx, decision.id)
    rebaseDecisions(tx, result)
  }

  // The dialog about a stale decision needs its item, even if the list does not hold it.
  if (staleDecisions(tx.state).some((d) => d.resultID === result.id)) putResult(tx.state, result)
  else updateResult(tx.state, result)
}

/** Whether the node has recorded a decision after another person's, which the operator had not seen. */
function crossedAnother(decision: PendingDecision, { dispositions }: Result): boolean {
  const { fingerprint: seen, operator } = decision
  const index = dispositions.findIndex(({ id }) => id === decision.dispositions[0].id)
  const earlier = dispositions.slice(0, Math.max(0, index))
  return !!seen && earlier.some((it) => it.operator !== operator && !hadDisposition(seen, it.id))
}

/** The withdrawal of a decision, if it waits in the outbox. */
const undoOf = ({ state }: Transition, { dispositions }: PendingDecision) =>
  state.outbox.decisions.find((d) => d.dispositions[0].withdrawnId === dispositions[0].id)

/** Gives the new revision to the decisions that were made on exactly this state, before it had a revision. */
function rebaseDecisions(tx: Transition, result: Result): void {
  const recorded = fingerprint(result)
  for (const decision of tx.state.outbox.decisions) {
    if (decision.resultID === result.id && decision.fingerprint === recorded) {
      replaceDecision(tx, { ...decision, revision: result.revision })
    }
  }
}

function markStale(tx: Transition, decision: PendingDecision): void {
  const undo = undoOf(tx, decision)
  if (!undo) return replaceDecision(tx, { ...decision, stale: true })

  // The operator has undone it already, so there is nothing to ask.
  removeDecision(tx, decision.id)
  removeDecision(tx, undo.id)
}
