// Derives what components render from the state.
import { resolveOthersClaims, syncClaims } from './claims.ts'
import type { Transition } from './events.ts'
import { decidedCount } from './history.ts'
import type { ListName } from './lists.ts'
import {
  finishedByOthers,
  isRefused,
  needsReview,
  ownDecisions,
  selectedItem,
  staleDecisions,
  unsentDecisions,
} from './selectors.ts'
import type { State } from './state.ts'

/** Puts the state on the screen: it brings the scene, the claims and the snapshot up to date. */
export function publish(tx: Transition): void {
  const { state, clock } = tx
  updateScene(state)
  syncClaims(tx)

  const { feed, selection, operator } = state
  const othersDecisions = state.outbox.decisions.filter(
    (decision) => decision.operator !== operator && !decision.recorded,
  )
  state.snapshot = {
    scope: feed.scope,
    queue: feed.queue,
    current: selectedItem(state),
    defectIndex: selection.defectIndex,
    openCount: countList(state, 'queue', feed.status.open),
    heldCount: countList(state, 'held', feed.status.held),
    claimedByOthers: resolveOthersClaims(tx),
    bulkProgress: state.bulk.progress,
    connectionCount: feed.connectionCount,
    error: feed.error ?? selection.link?.error,
    loading: feed.loading || !!selection.link,
    unreachableSince: feed.unreachableSince,
    readiness: feed.readiness,
    notice: state.notice,
    leftItem: state.leftItem,
    finishedByOthers: finishedByOthers(state),
    note: state.note,
    scanned: state.scanned,
    sceneID: state.scene.id,
    display: awaitsClaim(state) ? undefined : state.scene.display,
    overrulePrompt: state.overrulePrompt,
    staleDecisions: staleDecisions(state),
    refusedDecisions: ownDecisions(state).filter(isRefused),
    othersDecisions: operator ? othersDecisions : [],
    unsentCount: unsentDecisions(state).length,
    decidedCount: decidedCount(state),
    now: clock.wall,
  }
}

/** Starts a new scene, and so a new viewing time, whenever the operator has something else to look at. */
function updateScene(state: State): void {
  const item = selectedItem(state)
  const key = [
    item?.id,
    state.selection.defectIndex,
    item?.result.judgements.length,
    state.history.steps.at(-1)?.decisionID,
    !state.overrulePrompt,
  ].join()
  if (key !== state.scene.key) state.scene = { id: state.scene.id + 1, key }
}

/** Until its claim is answered, an item that the page chose, or that was left alone, may be somebody else's. */
function awaitsClaim({ selection, feed, claims }: State): boolean {
  return (
    (selection.automatic || !!selection.resumed) &&
    !feed.unreachableSince &&
    claims.own.get(selection.id)?.answered === false
  )
}

/** A list that is fully loaded is counted here, so that the count includes unsent decisions. */
function countList(state: State, list: ListName, countOnNode: number): number {
  const { scope, queue, loading } = state.feed
  if (scope.list !== list || queue.hasMore || loading) return countOnNode
  return queue.items.filter((item) => needsReview(state, item)).length + queue.arrivals.length
}
