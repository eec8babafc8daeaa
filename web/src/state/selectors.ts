// Values derived from the state.
import {
  othersDispositions,
  summarizeDecisions,
  type Decisions,
  type Disposition,
  type ReviewItem,
} from './item.ts'
import { needsReviewIn } from './lists.ts'
import { findItem } from './queue.ts'
import type { PendingDecision, State } from './state.ts'

export const selectedItem = (state: State) => findItem(state.feed.queue, state.selection.id)

/** Only the present operator's decisions are shown and sent. Those of others wait until they log in again. */
export const ownDecisions = (state: State) =>
  state.outbox.decisions.filter((decision) => decision.operator === state.operator)

export const isRefused = (decision: PendingDecision) => decision.refusal !== undefined

export const staleDecisions = (state: State) =>
  ownDecisions(state).filter((decision) => decision.stale)

/** The decisions that the node has still to record, in the order of sending. */
export const unsentDecisions = (state: State) =>
  ownDecisions(state).filter((decision) => !isRefused(decision) && !decision.stale)

export const pendingDispositions = (state: State, resultID: string): Disposition[] =>
  unsentDecisions(state)
    .filter((decision) => decision.resultID === resultID)
    .flatMap((decision) => decision.dispositions)

/** Memoises decisionsOf: a list has thousands of items, and each key press asks about all of them. */
const recordedDecisions = new WeakMap<ReviewItem, Decisions>()

/** The decisions on an item, including the unsent ones. */
export function decisionsOf(state: State, item: ReviewItem): Decisions {
  const pending = pendingDispositions(state, item.id)
  if (pending.length > 0) return summarizeDecisions(item, pending)

  const decisions = recordedDecisions.get(item) ?? summarizeDecisions(item, [])
  recordedDecisions.set(item, decisions)
  return decisions
}

/** Whether an item is work to do in the open list. */
export const needsReview = (state: State, item: ReviewItem) =>
  needsReviewIn(state.feed.scope.list, decisionsOf(state, item))

/** The dispositions with which other people have finished the selected item since it was opened. */
export function finishedByOthers(state: State): Disposition[] {
  const item = selectedItem(state)
  if (!item || !state.selection.wasOpen || needsReview(state, item)) return []
  return othersDispositions(item, state.operator)
}
