// Which item and which defect are on the screen.
import type { ClaimResponse, Result } from '../wire.gen.ts'
import { noteClaimAnswer, resolveOthersClaims } from './claims.ts'
import type { Reply, Transition } from './events.ts'
import { loadNextPage, loadNextPageIfNear, putResult, replaceFeed, updateResult } from './feed.ts'
import { toReviewItem, type ReviewItem } from './item.ts'
import { isOfKind } from './kind.ts'
import type { Scope } from './lists.ts'
import { acceptArrivals, findItem, findNext } from './queue.ts'
import { decisionsOf, needsReview, selectedItem } from './selectors.ts'
import type { State } from './state.ts'

export function openList(tx: Transition, scope: Scope): void {
  const { state } = tx
  replaceFeed(tx, scope)
  state.selection.id = ''
  state.selection.link = scope.id && !scope.grid ? { id: scope.id } : undefined
  state.overrulePrompt = undefined
  state.notice = undefined
}

export function selectItem(
  tx: Transition,
  id: string,
  options: { defectIndex?: number; automatic?: boolean } = {},
): void {
  const { state } = tx
  const item = findItem(state.feed.queue, id)
  if (!item) return

  state.selection = {
    id,
    defectIndex: options.defectIndex ?? firstDefectIndex(state, item),
    automatic: options.automatic ?? false,
    wasOpen: needsReview(state, item),
  }
  // A notice on an empty screen was not about another item, so it stays.
  if (state.snapshot.current) state.notice = undefined
  loadNextPageIfNear(tx, state.feed.queue.items.indexOf(item))
}

/** The first defect of the filter's class, else the first undecided one. */
function firstDefectIndex(state: State, item: ReviewItem): number {
  const decided = decisionsOf(state, item).defects
  const { list, filter } = state.feed.scope
  const filtered = item.defects.findIndex(
    (defect, i) => isOfKind(defect, filter.class) && (list === 'results' || !decided[i]),
  )
  return filtered >= 0 ? filtered : Math.max(0, decided.indexOf(undefined))
}

export function selectDefect(tx: Transition, defectIndex: number): void {
  const item = selectedItem(tx.state)
  if (!item?.defects[defectIndex]) return
  const { wasOpen } = tx.state.selection
  selectItem(tx, item.id, { defectIndex })
  tx.state.selection.wasOpen ||= wasOpen
}

export function stepDefect(tx: Transition, by: 1 | -1): void {
  const count = tx.state.snapshot.current?.defects.length ?? 0
  if (count > 0) selectDefect(tx, (tx.state.selection.defectIndex + by + count) % count)
}

export function stepItem(tx: Transition, by: 1 | -1): void {
  const { items } = tx.state.feed.queue
  const index = items.findIndex((item) => item.id === tx.state.selection.id) + by
  if (items[index]) selectItem(tx, items[index].id)
}

/** Selects the next item after afterID that needs review and that nobody else has claimed. A grid selects none. */
export function advance(tx: Transition, afterID: string): void {
  const { state } = tx
  const { feed } = state
  if (feed.scope.list === 'results') return advanceInResults(tx, afterID)

  const claimed = resolveOthersClaims(tx)
  const next = findNext(
    feed.queue,
    afterID,
    (item) => needsReview(state, item) && !claimed.has(item.id),
  )
  if (next) {
    if (!feed.scope.grid) selectItem(tx, next.id, { automatic: true })
  } else if (feed.queue.arrivals.length > 0) {
    feed.queue = acceptArrivals(feed.queue)
    advance(tx, afterID)
  } else {
    state.selection.id = ''
    state.selection.defectIndex = 0
    if (!feed.lastLoadFailed) loadNextPage(tx)
  }
}

/** The list of all results is for looking things up, so the page moves on only among the results of one serial. */
function advanceInResults(tx: Transition, afterID: string): void {
  const { scope, queue } = tx.state.feed
  if (scope.grid) return
  const next = scope.filter.serial
    ? findNext(queue, afterID, (item) => needsReview(tx.state, item))
    : undefined
  selectItem(tx, next?.id || afterID || queue.items[0]?.id)
}

/** Fills an empty screen after the list has changed. */
export function onFeedChanged(tx: Transition): void {
  const { selection, feed } = tx.state
  const { link } = selection
  if (!link) {
    if (!selection.id && !feed.loading) advance(tx, '')
  } else if (!link.fetching && !link.error) {
    selection.link = { ...link, fetching: true }
    tx.effects.push({ type: 'loadLinkedResult', token: feed.token, id: link.id })
  }
}

export function onLinkedResultLoaded(tx: Transition, token: number, reply: Reply<Result>): void {
  const { selection, feed } = tx.state
  if (token !== feed.token || !selection.link) return
  if (reply.ok) {
    putResult(tx.state, reply.value)
    selectItem(tx, reply.value.id)
    return
  }
  // Unless the node has refused it, the next change of the feed asks again.
  const error = reply.failure.kind === 'refused' ? reply.failure.message : undefined
  selection.link = { id: selection.link.id, error }
}

export function onArrivalsAccepted(tx: Transition): void {
  const { state } = tx
  state.feed.queue = acceptArrivals(state.feed.queue)
  const { current } = state.snapshot
  if (!current || !needsReview(state, current)) advance(tx, state.selection.id)
}

/** An unattended item has no claim, so a colleague may take it. The answer to its next claim tells. */
export function onAttendanceChanged({ state }: Transition, attended: boolean): void {
  const { selection, feed } = state
  if (!attended) selection.resumed = selection.wasOpen && feed.scope.list !== 'results'
  state.attended = attended
}

/**
 * Moves on if the page chose an item that turns out to be claimed by somebody else, or decided. It also moves on, and
 * says why, if an item was finished while the operator was away.
 */
export function onClaimAnswered(
  tx: Transition,
  id: string,
  token: number,
  reply: Reply<ClaimResponse>,
): void {
  const { state } = tx
  const answer = noteClaimAnswer(tx, id, token, reply)
  if (answer === 'obsolete' || !reply.ok) return

  const { granted, result } = reply.value
  if (result.revision !== findItem(state.feed.queue, id)?.result.revision) {
    updateResult(state, result)
  }

  const item = selectedItem(state)
  if (answer !== 'first' || item?.id !== id) return
  const { automatic, resumed } = state.selection
  const isFinished = !needsReview(state, item)
  state.selection.resumed = false
  if (isFinished ? automatic || resumed : automatic && !granted) advance(tx, id)
  if (isFinished && resumed) {
    state.notice = 'finishedMeanwhile'
    state.leftItem = item
  }
}

/** Opens a serial's newest undecided result, else its newest. Without the node, the loaded list is searched. */
export function onSerialLoaded(tx: Transition, serial: string, reply: Reply<Result[]>): void {
  const { state } = tx
  if (state.scanned !== serial) return // a later scan has superseded it

  const answered = reply.ok || reply.failure.kind === 'refused'
  const candidates = answered
    ? (reply.ok ? reply.value : []).map(toReviewItem)
    : state.feed.queue.items.filter((item) => item.result.frame?.serial === serial).reverse()
  const undecided = candidates.filter((it) => decisionsOf(state, it).open)
  // The node marks only waiting results as superseded, so look for a newer image of an ejected view here.
  const viewOf = ({ result }: ReviewItem) => `${result.key?.station}/${result.frame?.view}`
  const item =
    undecided.find((it) => !decisionsOf(state, it).ejected) ??
    undecided.find((it) => candidates.find((other) => viewOf(other) === viewOf(it)) === it) ??
    candidates.at(0)
  if (item) {
    putResult(state, item.result)
    selectItem(tx, item.id)
  } else {
    state.notice = answered ? 'unknownSerial' : 'scanFailed'
  }
}
