// Deciding and undoing. A decision applies to the snapshot, which is what the operator saw, and never to the feed.
import type { Result } from '../wire.gen.ts'
import { startBulkUndo } from './bulk.ts'
import { checkImageSeen, hidesDefect, minViewingTime } from './display.ts'
import type { NamedDefect, Reply, ReviewEvent, Transition } from './events.ts'
import { noteFailure, putResult } from './feed.ts'
import { pushStep, removeStep } from './history.ts'
import {
  appliesToDefect,
  findOverruled,
  fingerprint,
  indexOfDefect,
  isMismatch,
  type Disposition,
  type DispositionKind,
  type ReviewItem,
} from './item.ts'
import { enqueue, maxUnsent, removeDecision } from './outbox.ts'
import { findItem } from './queue.ts'
import { advance, selectDefect, selectItem } from './selection.ts'
import {
  decisionsOf,
  finishedByOthers,
  isRefused,
  needsReview,
  ownDecisions,
  pendingDispositions,
  selectedItem,
  staleDecisions,
  unsentDecisions,
} from './selectors.ts'
import type { Notice, PendingDecision, State, UndoStep } from './state.ts'

const blankDisposition = {
  judgement: 0,
  defectId: 0,
  comment: '',
  withdrawnId: '',
  class: '',
  code: '',
  box: null,
}

export function onDecisionMade(
  tx: Transition,
  { decisionID, kind, at, named }: Extract<ReviewEvent, { type: 'decisionMade' }>,
): void {
  const { state } = tx
  const item = state.snapshot.current
  if (!item) return

  const objection = checkDecision(state, item, kind, at, named)
  if (objection) {
    state.notice = objection
    return
  }

  const targets = appliesToDefect(kind) ? item.defects[state.selection.defectIndex].refs : [{}]
  const mine = targets.map((target, i) => ({
    ...blankDisposition,
    ...target,
    ...named,
    id: `${decisionID}-${i}`,
    kind,
    comment: state.note,
  }))
  const overruled = findOverruled(item, state.operator, mine)
  const contradicts = overruled.length > 0
  const theirs = contradicts ? overruled : state.snapshot.finishedByOthers
  if (theirs.length === 0) return commitDecision(tx, decisionID, item, mine)
  state.overrulePrompt = { decisionID, item, mine, theirs, contradicts }
  state.notice = undefined
}

/** Why a decision does not count, or undefined if it does. */
function checkDecision(
  state: State,
  item: ReviewItem,
  kind: DispositionKind,
  at: number,
  named?: NamedDefect,
): Notice | undefined {
  if (kind === 'judged_good' && item.frozen) return 'frozen'
  if (kind === 'judged_good' && item.stopped) return 'stopped'
  const defect = item.defects.at(state.selection.defectIndex)
  // "Good" may end a hold. The frame stays FAIL.
  const wasHeld = item.dispositions.some((d) => d.kind === 'inconclusive' || d.kind === 'contained')
  const clearsCode = kind === 'judged_good' ? !wasHeld : kind === 'false_call' && isMismatch(defect)
  if (item.mismatched && clearsCode) return 'mismatched'
  if (appliesToDefect(kind) && !defect) return 'noCalledDefect'
  // Drawing a missed defect proves that the image was seen.
  if (named?.box) return
  const { display } = state.snapshot
  const lacksReason = kind === 'judged_good' && hidesDefect(display, item) && !state.note
  return checkImageSeen(display, kind, at) ?? (lacksReason ? 'reasonWithoutImage' : undefined)
}

export function onOverruleAnswered(tx: Transition, confirmed: boolean): void {
  const prompt = tx.state.overrulePrompt
  tx.state.overrulePrompt = undefined
  if (!prompt) return
  if (confirmed) commitDecision(tx, prompt.decisionID, prompt.item, prompt.mine)
  else if (finishedByOthers(tx.state).length > 0) advance(tx, prompt.item.id)
}

/** Puts a decision into the outbox and the undo history, and goes on to what is undecided next. */
function commitDecision(
  tx: Transition,
  decisionID: string,
  item: ReviewItem,
  dispositions: Disposition[],
): void {
  const { state } = tx
  const { defectIndex } = state.selection
  const wasOpen = needsReview(state, item)
  const accepted = submit(tx, {
    id: decisionID,
    resultID: item.id,
    dispositions,
    revision: item.result.revision,
    fingerprint: fingerprint(item.result, pendingDispositions(state, item.id)),
  })
  if (!accepted) return

  state.note = ''
  const dispositionIDs = dispositions.map((d) => d.id)
  pushStep(tx, {
    decisionID,
    operator: state.operator,
    resultID: item.id,
    defectIndex,
    dispositionIDs,
    finished: Number(wasOpen && !needsReview(state, item)),
  })

  const { kind } = dispositions[0]
  // An operator who has scanned an ejected part goes through all of its defects, although the part does not wait.
  const hasMore = needsReview(state, item) || decisionsOf(state, item).ejected
  if (kind === 'inconclusive' || !hasMore) return advance(tx, item.id)
  // Reporting a missed defect does not decide the selected one.
  const start = kind === 'escape' ? defectIndex : defectIndex + 1
  selectItem(tx, item.id, { defectIndex: nextUndecidedDefect(state, item, start) ?? defectIndex })
}

/** The index of the first undecided defect from start on. The search wraps around. */
function nextUndecidedDefect(state: State, item: ReviewItem, start: number): number | undefined {
  const decided = decisionsOf(state, item).defects
  return decided.map((_, i) => (start + i) % decided.length).find((index) => !decided[index])
}

/** Returns whether the outbox has accepted the decision. If not, a notice says why. */
function submit(tx: Transition, decision: Omit<PendingDecision, 'order' | 'operator'>): boolean {
  const { state } = tx
  if (!state.operator) {
    state.notice = 'operatorRequired'
    return false
  }
  if (unsentDecisions(state).length >= maxUnsent) {
    state.notice = 'outboxFull'
    return false
  }
  state.notice = undefined
  enqueue(tx, { ...decision, operator: state.operator })
  return true
}

/** Gives up a decision that the node has not recorded. */
export function discardDecision(tx: Transition, decisionID: string): void {
  removeStep(tx, decisionID)
  removeDecision(tx, decisionID)
}

/** Takes the stale decisions on an item out of the outbox, and shows it as it is now, at the defect that was meant. */
export function onStaleDecisionDismissed(
  tx: Transition,
  { resultID, dispositions, recorded }: PendingDecision,
): void {
  for (const decision of staleDecisions(tx.state)) {
    if (decision.resultID !== resultID) continue
    if (decision.recorded) removeDecision(tx, decision.id)
    else discardDecision(tx, decision.id)
  }
  if (!recorded) tx.state.note = dispositions[0].comment
  selectItem(tx, resultID)
  const item = selectedItem(tx.state)
  if (item) selectDefect(tx, indexOfDefect(item, dispositions[0]))
}

export function onUndoPressed(tx: Transition, decisionID: string, at: number): void {
  const { state } = tx
  // A bouncing key or a double tap undoes one decision.
  if (at - state.lastUndoAt < minViewingTime) {
    state.notice = 'tooFast'
    return
  }
  state.lastUndoAt = at

  const step = state.history.steps.findLast((s) => s.operator === state.operator)
  if (!step) state.notice = 'nothingToUndo'
  else if (step.bulk) startBulkUndo(tx, step.decisionID)
  else if (state.feed.scope.grid) {
    state.notice = 'undoSingle'
  } // a grid would not show which result it was
  else undoStep(tx, step, decisionID)
}

/** Withdraws a decision and returns to where it was made, even if that item is no longer listed. */
function undoStep(tx: Transition, step: UndoStep, withdrawalID: string): void {
  const { state } = tx
  const wasRefused = ownDecisions(state).some((d) => d.id === step.decisionID && isRefused(d))
  if (wasRefused) {
    removeDecision(tx, step.decisionID)
  } else {
    const dispositions = step.dispositionIDs.map((withdrawnId, i) => ({
      ...blankDisposition,
      id: `${withdrawalID}-${i}`,
      kind: 'withdrawn' as const,
      withdrawnId,
    }))
    if (!submit(tx, { id: withdrawalID, resultID: step.resultID, dispositions })) return
  }
  removeStep(tx, step.decisionID)

  if (findItem(state.feed.queue, step.resultID)) {
    selectItem(tx, step.resultID, { defectIndex: step.defectIndex })
  } else tx.effects.push({ type: 'loadUndoneResult', step })
}

export function onUndoneResultLoaded(tx: Transition, step: UndoStep, reply: Reply<Result>): void {
  if (reply.ok) putResult(tx.state, reply.value)
  else noteFailure(tx, reply.failure)
  selectItem(tx, step.resultID, { defectIndex: step.defectIndex })
}
