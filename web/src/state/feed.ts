// Loads a list page by page, and merges the node's event stream into it.
import type { ListResultsResponse, QueueStatus, Readiness, Result } from '../wire.gen.ts'
import { toApiFilter } from '../app/route.ts'
import type { Failure, Reply, Transition } from './events.ts'
import { toReviewItem, type ReviewItem } from './item.ts'
import { matchesLocalFilter, queryOf, type Scope } from './lists.ts'
import {
  acceptArrivals,
  appendPage,
  comparator,
  emptyQueue,
  findItem,
  mergeFirstPage,
  upsert,
  type Page,
} from './queue.ts'
import { needsReview, staleDecisions } from './selectors.ts'
import type { Feed, PageLoad, State } from './state.ts'

/** How many pages one load reads in search of a match before the person has to ask for more. */
const maxPagesPerLoad = 10
/** Further arrivals are left to later pages, so that an unattended tab does not grow without limit. */
const maxArrivals = 1000
/** The next page is fetched within this many items of the end. */
const prefetchDistance = 50
/** Stream events within this many milliseconds are drawn together: a bulk decision causes thousands. */
const redrawDelay = 40
/** Longer, because the grid renders every visible card. */
const gridRedrawDelay = 250

export function createFeed(token: number, scope: Scope): Feed {
  return {
    token,
    scope,
    queue: { ...emptyQueue, newestFirst: scope.list === 'results' },
    status: { open: 0, held: 0, claims: [] },
    loading: true,
    lastLoadFailed: false,
    nextPageToken: '',
    connectionCount: 0,
    epoch: 0,
    redrawScheduled: false,
  }
}

/** Starts the feed of another scope. Responses to the previous feed are ignored from now on. */
export function replaceFeed(tx: Transition, scope: Scope): void {
  const { state } = tx
  const { readiness, unreachableSince, status, queue } = state.feed
  state.feed = { ...createFeed(++state.lastToken, scope), readiness, unreachableSince, status }

  // The dialog about a stale decision needs its item.
  for (const decision of staleDecisions(state)) {
    const item = findItem(queue, decision.resultID)
    if (item) putResult(state, item.result)
  }
  startFeed(tx)
}

export function startFeed(tx: Transition): void {
  loadFirstPage(tx)
  // A decision changes the verdict and the interlock's answer. Filtered by these, the stream would not report that a
  // result has left the list.
  const filter = toApiFilter({
    ...tx.state.feed.scope.filter,
    verdict: undefined,
    interlock: undefined,
  })
  tx.effects.push({ type: 'openStream', filter: filter.toString() })
}

/** Returns the newer of a result and its known state. Responses and stream events overtake each other. */
function newerState(feed: Feed, result: Result): ReviewItem {
  const known =
    findItem(feed.queue, result.id) ?? feed.queue.arrivals.find((item) => item.id === result.id)
  if (known?.epoch === feed.epoch && BigInt(known.result.revision) > BigInt(result.revision)) {
    return known
  }
  return { ...toReviewItem(result), epoch: feed.epoch }
}

/** Lists a result, whether or not it matches the scope. */
export function putResult({ feed }: State, result: Result): void {
  feed.queue = upsert(feed.queue, newerState(feed, result))
}

/** Updates a result if it is listed. */
export function updateResult(state: State, result: Result): void {
  if (findItem(state.feed.queue, result.id)) putResult(state, result)
}

/** A node that refuses a request, or that wants a login, is still reachable. */
export function noteFailure({ state, clock }: Transition, failure: Failure): void {
  if (failure.kind === 'unreachable') state.feed.unreachableSince ??= clock.wall
}

/** Asks for a result again. The stream does not report when an image is written or deleted. */
export function reloadResult({ state, effects }: Transition, id: string): void {
  effects.push({ type: 'reloadResult', token: state.feed.token, id })
}

export function onResultReloaded(tx: Transition, token: number, reply: Reply<Result>): void {
  if (token !== tx.state.feed.token) return
  if (reply.ok) updateResult(tx.state, reply.value)
  else noteFailure(tx, reply.failure)
  scheduleRedraw(tx)
}

export function onReadinessLoaded(tx: Transition, token: number, reply: Reply<Readiness>): void {
  // The request for the first page reports a failure.
  if (token !== tx.state.feed.token || !reply.ok) return
  tx.state.feed.readiness = reply.value
  scheduleRedraw(tx)
}

/** Loads the list again, after changes may have been missed. It supersedes a load in flight. */
export function loadFirstPage(tx: Transition): void {
  tx.effects.push({ type: 'loadReadiness', token: tx.state.feed.token })
  startLoad(tx, 'first', '')
}

export function loadNextPage(tx: Transition): void {
  const { feed } = tx.state
  if (feed.queue.hasMore && !feed.load) startLoad(tx, 'next', feed.nextPageToken)
}

export function loadNextPageIfNear(tx: Transition, index: number): void {
  if (index >= tx.state.feed.queue.items.length - prefetchDistance) loadNextPage(tx)
}

function startLoad(tx: Transition, kind: PageLoad['kind'], pageToken: string): void {
  tx.state.feed.lastLoadFailed = false
  requestPage(
    tx,
    { token: ++tx.state.lastToken, kind, pagesRead: 0, concurrentEvents: [] },
    pageToken,
  )
}

function requestPage({ state, effects }: Transition, load: PageLoad, pageToken: string): void {
  state.feed.load = { ...load, pagesRead: load.pagesRead + 1 }
  effects.push({
    type: 'loadPage',
    token: load.token,
    query: queryOf(state.feed.scope).toString(),
    pageToken,
  })
}

/** Returns whether the response has ended the load in flight. */
export function onPageLoaded(
  tx: Transition,
  token: number,
  reply: Reply<ListResultsResponse>,
): boolean {
  const { feed } = tx.state
  const { load } = feed
  if (load?.token !== token) return false

  if (reply.ok) {
    if (!mergePage(tx, load, reply.value)) {
      requestPage(tx, load, reply.value.nextPageToken)
      return false
    }
  } else {
    if (reply.failure.kind === 'refused') feed.error = reply.failure.message
    feed.lastLoadFailed = true
    noteFailure(tx, reply.failure)
  }

  feed.load = undefined
  for (const result of load.concurrentEvents) mergeStreamed(tx.state, result)
  return true
}

/** Returns false, and changes nothing, if the page has nothing to show and the load should read on. */
function mergePage(tx: Transition, load: PageLoad, response: ListResultsResponse): boolean {
  const { feed } = tx.state
  const fetched = response.results.map((result) => newerState(feed, result))
  const page = {
    items: fetched.filter((item) => matchesLocalFilter(item, feed.scope.filter)),
    hasMore: response.nextPageToken !== '',
  }
  const isUseful = (item: ReviewItem) =>
    load.kind === 'first' || findItem(feed.queue, item.id)?.result.revision !== item.result.revision
  if (page.hasMore && load.pagesRead < maxPagesPerLoad && !page.items.some(isUseful)) return false

  if (feed.unreachableSince) feed.connectionCount++
  feed.unreachableSince = undefined
  feed.error = undefined
  feed.nextPageToken = response.nextPageToken
  feed.lastFetched = fetched.at(-1)
  if (feed.scope.list === 'queue') feed.status = { ...feed.status, open: response.totalSize }
  if (feed.scope.list === 'held') feed.status = { ...feed.status, held: response.totalSize }

  if (load.kind === 'first') replaceFirstPage(tx, page)
  else feed.queue = appendPage(feed.queue, page)
  if (feed.loading) feed.queue = acceptArrivals(feed.queue)
  feed.loading = false
  return true
}

function replaceFirstPage(tx: Transition, page: Page): void {
  const { state } = tx
  const selectedID = state.selection.id
  const keep = (item: ReviewItem) => item.id === selectedID || !needsReview(state, item)
  state.feed.queue = mergeFirstPage(state.feed.queue, page, keep)
  if (selectedID && !page.items.some((item) => item.id === selectedID)) reloadResult(tx, selectedID)
}

export function onStreamOpened(tx: Transition, resumed: boolean): void {
  const { feed } = tx.state
  feed.connectionCount++
  feed.unreachableSince = undefined
  if (!resumed) feed.epoch++
  if (!resumed || feed.loading || feed.lastLoadFailed) loadFirstPage(tx)
  scheduleRedraw(tx)
}

export function onStreamLost(tx: Transition): void {
  const { feed } = tx.state
  feed.status = { ...feed.status, claims: [] }
  // A load in flight is left to finish. Else a slow list would never arrive, and a silent node never time out.
  if (!feed.load) loadFirstPage(tx)
}

export function onResultStreamed(tx: Transition, result: Result): void {
  const { feed } = tx.state
  if (feed.load) {
    feed.load = { ...feed.load, concurrentEvents: [...feed.load.concurrentEvents, result] }
  }
  mergeStreamed(tx.state, result)
  scheduleRedraw(tx)
}

export function onStatusStreamed(tx: Transition, status: QueueStatus): void {
  const { feed } = tx.state
  // The stream's counts ignore these two filters: see startFeed.
  const { verdict, interlock } = feed.scope.filter
  feed.status = verdict || interlock ? { ...feed.status, claims: status.claims } : status
  scheduleRedraw(tx)
}

export function onReadinessStreamed(tx: Transition, readiness: Readiness): void {
  const { feed } = tx.state
  feed.readiness = readiness
  if (feed.unreachableSince && !feed.load) loadFirstPage(tx)
  scheduleRedraw(tx)
}

function mergeStreamed(state: State, result: Result): void {
  const { feed } = state
  const { queue, lastFetched } = feed
  if (findItem(queue, result.id)) return putResult(state, result)

  const item = newerState(feed, result)
  const arrivals = queue.arrivals.filter((other) => other.id !== result.id)
  const isOnLaterPage = queue.hasMore && !!lastFetched && comparator(queue)(lastFetched, item) < 0
  if (belongsToScope(state, item) && !isOnLaterPage) arrivals.push(item)

  const isFull = arrivals.length >= maxArrivals && !queue.hasMore
  if (isFull) feed.lastFetched = item
  feed.queue = { ...queue, arrivals, hasMore: queue.hasMore || isFull }
}

function belongsToScope(state: State, item: ReviewItem): boolean {
  const { list, filter } = state.feed.scope
  const belongsToList = list === 'results' ? !!filter.serial : needsReview(state, item)
  const matchesVerdict = filter.verdict?.toUpperCase().includes(item.verdict) ?? true
  return belongsToList && matchesVerdict && matchesLocalFilter(item, filter)
}

function scheduleRedraw({ state: { feed }, effects }: Transition): void {
  if (feed.redrawScheduled) return
  feed.redrawScheduled = true
  const delay = feed.scope.grid ? gridRedrawDelay : redrawDelay
  effects.push({ type: 'setTimer', name: 'redraw', delay, event: { type: 'redrawDue' } })
}
