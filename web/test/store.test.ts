// Scenarios for the store: the reducer with its effects, a fake node and virtual time.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { ApiClient } from '../src/api/client.ts'
import { RefusedError } from '../src/api/http.ts'
import type { StreamListener } from '../src/api/stream.ts'
import { claimRenewalInterval } from '../src/state/claims.ts'
import { minViewingTime } from '../src/state/display.ts'
import type { DispositionKind } from '../src/state/item.ts'
import { ReviewStore } from '../src/state/store.ts'
import type { Result } from '../src/wire.gen.ts'
import {
  createFakeNode,
  decide,
  display,
  memoryStorage,
  nextKeyTime,
  queueScope,
  settle,
} from './fakeNode.ts'
import { defect, imageStats, judgement, result } from './fixtures.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.clearAllTimers()
  vi.useRealTimers()
})

async function openStore(
  node: ApiClient,
  local = memoryStorage(),
  session = memoryStorage(),
  operator = 'Li Na',
) {
  const store = new ReviewStore(node, local, session)
  store.dispatch({ type: 'operatorChanged', name: operator })
  store.dispatch({ type: 'listOpened', scope: queueScope })
  await settle()
  expect(store.getSnapshot().loading).toBe(false)
  store.dispatch({ type: 'listClosed' })
  return store
}

test('a stop that begins without a new revision reaches the list, unless its answer was overtaken', async () => {
  const results = [result('a', 1)]
  const node = createFakeNode(results)
  const store = await openStore(node)
  const isStopped = () => store.getSnapshot().queue.items[0].result.stopped

  results[0] = { ...results[0], stopped: true }
  const overtaken = store.refreshStop('a')
  store.dispatch({ type: 'resultStreamed', result: result('a', 1) })
  await overtaken
  await settle()
  expect(isStopped()).toBe(false)

  await store.refreshStop('a')
  await settle()
  expect(isStopped()).toBe(true)
})

test('a decision shows at once and advances; undo returns to earlier items, also after a reload', async () => {
  const node = createFakeNode([result('a', 1, 2), result('b', 2, 1)])
  const local = memoryStorage()
  const session = memoryStorage()
  let store = await openStore(node, local, session)
  expect([store.getSnapshot().current?.id, store.getSnapshot().defectIndex]).toEqual(['a', 0])
  decide(store, 'false_call')
  expect([store.getSnapshot().current?.id, store.getSnapshot().defectIndex]).toEqual(['a', 1])
  decide(store, 'real')
  expect(store.getSnapshot().current?.id).toBe('b')
  decide(store, 'judged_bad')
  expect(store.getSnapshot().current).toBeUndefined()
  await settle()
  expect(store.getSnapshot().unsentCount).toBe(0)

  store = await openStore(node, local, session)
  expect(store.getSnapshot().queue.items).toHaveLength(0)
  store.undo(nextKeyTime())
  await settle()
  expect(store.getSnapshot().current?.id).toBe('b')
  store.undo(nextKeyTime())
  await settle()
  expect([store.getSnapshot().current?.id, store.getSnapshot().defectIndex]).toEqual(['a', 1])
  await settle()
  expect(node.kindsOn('a')).toEqual(['false_call', 'real', 'withdrawn'])
  expect(node.kindsOn('b')).toEqual(['judged_bad', 'withdrawn'])
})

test('an undo holds if the stream overtakes the response with the undone result', async () => {
  const node = createFakeNode([result('a', 1), result('b', 2)])
  const local = memoryStorage()
  const session = memoryStorage()
  let store = await openStore(node, local, session)
  decide(store, 'real')
  await settle()
  expect(store.getSnapshot().unsentCount).toBe(0)

  store = await openStore(node, local, session)
  const read = node.getResult
  const decided = await read('a')
  let respond!: (value: Result) => void
  node.getResult = () => new Promise((resolve) => (respond = resolve))
  store.undo(nextKeyTime())
  await settle()
  expect([node.kindsOn('a').length, store.getSnapshot().unsentCount]).toEqual([2, 0])
  node.streams.at(-1)!.result(await read('a'))
  respond(decided)
  await settle()
  expect([store.getSnapshot().current?.id, store.getSnapshot().openCount]).toEqual(['a', 2])
})

test.each(['comes', 'fails'])(
  'without a stream, a slow list is not given up before it %s',
  async (how) => {
    const node = createFakeNode([result('a', 1)])
    const list = node.listResults
    const asked: (() => void)[] = []
    node.listResults = () =>
      new Promise((resolve, reject) =>
        asked.push(() => (how === 'comes' ? resolve(list()) : reject(new Error('no answer')))),
      )
    const store = new ReviewStore(node, memoryStorage(), memoryStorage())
    store.dispatch({ type: 'listOpened', scope: queueScope })
    node.streams[0].lost()
    expect(asked).toHaveLength(1)
    asked[0]()
    await settle()
    expect(
      how === 'comes' ? store.getSnapshot().current : store.getSnapshot().unreachableSince,
    ).toBeDefined()
    node.streams[0].lost()
    expect(asked).toHaveLength(2)
  },
)

test('offline, the outbox takes five decisions, keeps them over a reload, and sends each once', async () => {
  const node = createFakeNode([result('a', 1, 9)])
  const local = memoryStorage()
  const store = await openStore(node, local)
  node.fault = new Error('no answer')
  for (let i = 0; i < 7; i++) decide(store, 'false_call')
  expect([
    store.getSnapshot().unsentCount,
    store.getSnapshot().notice,
    store.getSnapshot().defectIndex,
  ]).toEqual([5, 'outboxFull', 5])
  node.fault = undefined
  await openStore(node, local)
  await settle()
  expect(node.kindsOn('a')).toHaveLength(5)
  store.dispatch({ type: 'retryPressed' })
  await settle()
  expect(store.getSnapshot()).toMatchObject({ unsentCount: 0, notice: 'outboxFree' })
  expect(node.kindsOn('a')).toHaveLength(5)
})

test('a refused decision is reported and kept, and later ones are sent', async () => {
  const node = createFakeNode([result('a', 1, 1), result('b', 2, 1)])
  const store = await openStore(node)
  node.fault = new RefusedError('no such result', 404)
  decide(store, 'real')
  await settle()
  expect(store.getSnapshot().refusedDecisions).toMatchObject([
    { resultID: 'a', refusal: 'no such result' },
  ])
  expect(store.decisionsOf(store.getSnapshot().queue.items[0]).open).toBe(true)
  node.fault = undefined
  decide(store, 'real')
  await settle()
  expect(node.kindsOn('b')).toEqual(['real'])
  store.dispatch({ type: 'retryPressed' })
  await settle()
  expect(node.kindsOn('a')).toEqual(['real'])
})

test('nobody decides without a name', async () => {
  const node = createFakeNode([result('a', 1, 1)])
  const store = new ReviewStore(node, memoryStorage(), memoryStorage())
  store.dispatch({ type: 'listOpened', scope: queueScope })
  await settle()
  expect(store.getSnapshot().current?.id).toBe('a')
  store.dispatch({ type: 'listClosed' })
  decide(store, 'real')
  expect([store.getSnapshot().notice, node.dispositionRequests]).toEqual(['operatorRequired', 0])
})

test('a missed defect is recorded with its class and box, and the selected defect stays undecided', async () => {
  const node = createFakeNode([result('a', 1, 2)])
  const store = await openStore(node)
  const box = { x1: 1, y1: 2, x2: 3, y2: 4 }
  decide(store, 'escape', { class: 'spur', code: 'E7', box })
  expect([store.getSnapshot().current?.id, store.getSnapshot().defectIndex]).toEqual(['a', 0])
  expect(store.decisionsOf(store.getSnapshot().current!).missed).toMatchObject([
    { kind: 'escape', class: 'spur', code: 'E7', box },
  ])
  await settle()
  expect(node.kindsOn('a')).toEqual(['escape'])
  store.undo(nextKeyTime())
  await settle()
  expect(store.decisionsOf(store.getSnapshot().queue.items[0]).missed).toEqual([])
})

test('a decision counts only after its image was on the screen for the minimum time', async () => {
  const store = await openStore(
    createFakeNode([result('a', 1, 1), result('b', 2, 1), result('c', 3, 1)]),
  )
  const first = store.getSnapshot().sceneID
  const tried = (kind: DispositionKind, at: number) => {
    store.decide(kind, at)
    return store.getSnapshot().notice ?? store.getSnapshot().current?.id
  }
  expect(tried('false_call', 1000)).toBe('tooSoon')
  display(store, first, 'loading', 0)
  expect([tried('false_call', 1000), tried('judged_good', 1000)]).toEqual(['tooSoon', 'tooSoon'])
  display(store, first, 'drawn', 1000)
  expect([
    tried('false_call', 999 + minViewingTime),
    tried('false_call', 1000 + minViewingTime),
  ]).toEqual(['tooSoon', 'b'])
  display(store, first, 'drawn', 1000) // a late report about the previous item
  expect(tried('false_call', 2000)).toBe('tooSoon')
  display(store, store.getSnapshot().sceneID, 'missing', 2000)
  expect(tried('false_call', 3000)).toBe('imageMissing')
  expect(tried('judged_good', 3000)).toBe('reasonWithoutImage')
  store.dispatch({ type: 'noteChanged', note: 'checked by hand' })
  expect(tried('judged_good', 3000)).toBe('c')
  store.undo(4000)
  await settle()
  store.undo(4050)
  await settle()
  expect(store.getSnapshot().decidedCount).toBe(1)
})

test('unsent decisions keep their order when the clock is set back, and do not make each other stale', async () => {
  const node = createFakeNode([result('a', 1, 3)])
  const unreachable = { ...node, addDispositions: () => new Promise<Result>(() => {}) }
  const local = memoryStorage()
  for (const [i, kind] of (['false_call', 'real', 'judged_bad'] as const).entries()) {
    vi.setSystemTime(1e12 - i * 3600_000)
    decide(await openStore(unreachable, local), kind)
  }
  await openStore(node, local)
  await settle()
  expect(node.kindsOn('a')).toEqual(['false_call', 'real', 'judged_bad'])
})

test("after a lost response, the next decision does not override another person's", async () => {
  const node = createFakeNode([result('a', 1, 2)])
  const local = memoryStorage()
  const engineer = await openStore(node, memoryStorage(), memoryStorage(), 'engineer')
  const li = await openStore(
    {
      ...node,
      addDispositions: (...all) => node.addDispositions(...all).then(() => new Promise(() => {})),
    },
    local,
  )
  decide(li, 'false_call')
  decide(li, 'judged_good')
  await engineer.openSerial('a')
  decide(engineer, 'real')
  const morning = await openStore(node, local)
  await settle()
  expect(morning.getSnapshot().staleDecisions).toHaveLength(1)
  expect(node.kindsOn('a')).toEqual(['false_call', 'real'])
})

test("nobody sends, sees or undoes another person's unsent decisions", async () => {
  const node = createFakeNode([result('a', 1, 1)])
  const store = await openStore(node)
  node.fault = new Error('no answer')
  decide(store, 'judged_good')
  store.dispatch({ type: 'operatorChanged', name: 'Anna' })
  node.fault = undefined
  store.undo(nextKeyTime())
  await settle()
  store.dispatch({ type: 'retryPressed' })
  expect(store.getSnapshot()).toMatchObject({
    notice: 'nothingToUndo',
    unsentCount: 0,
    openCount: 1,
    othersDecisions: [{ operator: 'Li Na' }],
  })
  expect(node.kindsOn('a')).toEqual([])
  store.dispatch({ type: 'operatorChanged', name: 'Li Na' })
  await settle()
  expect(node.kindsOn('a')).toEqual(['judged_good'])
})

test('the second person gets the next part, and no key counts before the claim is answered', async () => {
  const node = createFakeNode([result('a', 1), result('b', 2)])
  const li = await openStore(node)
  const anna = await openStore(node, memoryStorage(), memoryStorage(), 'Anna')
  for (const store of [li, anna]) store.dispatch({ type: 'attendanceChanged', attended: true })
  decide(anna, 'real')
  await settle()
  expect([li, anna].map((store) => store.getSnapshot().current?.id)).toEqual(['a', 'b'])
  expect(node.kindsOn('a')).toEqual([])
})

test('a reload returns to its own claimed part, even if the claims come before the name', async () => {
  const node = createFakeNode([result('a', 1), result('b', 2), result('c', 3)])
  const session = memoryStorage()
  const store = new ReviewStore(node, memoryStorage(), session)
  const claims = [
    { resultId: 'a', operator: 'Anna', client: 'other' },
    { resultId: 'b', operator: 'Li Na', client: session.getItem('assay.client')! },
  ].map((claim) => ({ ...claim, expiresIn: '60s' }))
  store.dispatch({ type: 'listOpened', scope: queueScope })
  node.streams[0].status({ open: 3, held: 0, claims })
  await settle()
  expect(store.getSnapshot().loading).toBe(false)
  expect(store.getSnapshot().current?.id).toBe('b')
  store.dispatch({ type: 'operatorChanged', name: 'Wang' }) // the next shift at the same screen
  expect([...store.getSnapshot().claimedByOthers.values()]).toEqual(['Anna', 'Li Na'])
})

test('a claim is renewed, and kept until its decision is recorded', async () => {
  const node = createFakeNode([result('a', 1)])
  const store = await openStore(node)
  store.dispatch({ type: 'attendanceChanged', attended: true })
  await vi.advanceTimersByTimeAsync(2 * claimRenewalInterval)
  expect(node.claim).toHaveBeenCalledTimes(3)
  node.fault = new Error('no answer')
  decide(store, 'real')
  await vi.advanceTimersByTimeAsync(1000)
  expect([store.getSnapshot().current, node.claims.size]).toEqual([undefined, 1])
  node.fault = undefined
  await vi.advanceTimersByTimeAsync(10_000)
  expect(node.claims.size).toBe(0)
})

test('a part that was decided since the list came is not offered', async () => {
  const node = createFakeNode([result('a', 1), result('b', 2)])
  const late = await openStore(node)
  decide(await openStore(node), 'real')
  late.dispatch({ type: 'attendanceChanged', attended: true })
  await settle()
  expect(late.getSnapshot().current?.id).toBe('b')
})

test('events that overtake the list count, and a restored database may have lower revisions', async () => {
  const results = [result('a', 1)]
  const node = createFakeNode(results)
  const store = new ReviewStore(node, memoryStorage(), memoryStorage())
  store.dispatch({ type: 'listOpened', scope: queueScope })
  node.streams[0].result(result('a', 1, 1, { revision: '9', superseded: true }))
  node.streams[0].result((results[1] = result('b', 2)))
  await settle()
  expect(store.getSnapshot()).toMatchObject({ current: { id: 'b' }, openCount: 1 })
  node.streams[0].result(result('a', 1))
  store.dispatch({ type: 'arrivalsAccepted' })
  expect(store.getSnapshot().openCount).toBe(1)
  node.streams[0].opened(false)
  await settle()
  expect(store.getSnapshot().queue.items[0].result.revision).toBe('1')
})

test('a bulk decision that broke off is undone as one, also after a reload and a failed undo', async () => {
  const node = createFakeNode([])
  const session = memoryStorage()
  const targets = Array.from({ length: 600 }, (_, i) => ({
    id: `${i}`,
    revision: '1',
    shown: true,
  }))
  node.decideBulk
    .mockResolvedValueOnce({ recorded: 250, skipped: [] })
    .mockRejectedValueOnce(new Error('no answer'))
  await expect(
    (await openStore(node, memoryStorage(), session)).decideBulk('x', 'judged_good', '', targets),
  ).rejects.toThrow()
  const store = await openStore(node, memoryStorage(), session)
  node.withdrawBulk
    .mockRejectedValueOnce(new Error('no answer'))
    .mockResolvedValueOnce({ recorded: 250, skipped: [] })
  for (const notice of ['undoFailed', 'bulkUndone', 'nothingToUndo']) {
    store.undo(nextKeyTime())
    await settle()
    expect(store.getSnapshot().notice).toBe(notice)
  }
})

test('the grid follows no events during its own bulk decision, and does again after success or failure', async () => {
  const node = createFakeNode([])
  const streams = new Set<StreamListener>()
  node.watchResults = (_, on) => {
    streams.add(on)
    return () => void streams.delete(on)
  }
  const store = await openStore(node, memoryStorage(), memoryStorage())
  store.dispatch({ type: 'listOpened', scope: { list: 'queue', filter: {}, grid: true } })
  for (const fails of [true, false]) {
    if (fails) node.decideBulk.mockRejectedValueOnce(new Error('no answer'))
    const failed = store
      .decideBulk('x', 'judged_bad', '', [{ id: 'a', revision: '1', shown: true }])
      .then(
        () => false,
        () => true,
      )
    expect([streams.size, await failed, streams.size]).toEqual([0, fails, 1])
  }
})

test.each([{ reason: 'REPEATED_IMAGE' }, { imageStats: imageStats({ repeated: true }) }])(
  '"good" for the image of a frozen camera is not sent, and the page says why: %o',
  async (frozen) => {
    const node = createFakeNode([result('a', 1, 0, { judgements: [judgement([], frozen)] })])
    const store = await openStore(node)
    decide(store, 'judged_good')
    expect(store.getSnapshot()).toMatchObject({
      notice: 'frozen',
      unsentCount: 0,
      current: { id: 'a' },
    })
    decide(store, 'judged_bad')
    await settle()
    expect(node.kindsOn('a')).toEqual(['judged_bad'])
  },
)

test.each(['judged_good', 'false_call'] as const)('%s does not clear a mismatch', async (kind) => {
  const judgements = [judgement([defect(1, { class: 'code_mismatch' })])]
  const store = await openStore(createFakeNode([result('a', 1, 0, { judgements })]))
  decide(store, kind)
  expect(store.getSnapshot()).toMatchObject({ notice: 'mismatched', unsentCount: 0 })
})

test('a decision applies to the revision on the screen, not to a newer one that awaits the redraw', async () => {
  const results = [result('a', 1)]
  const node = createFakeNode(results)
  const store = await openStore(node)
  display(store, store.getSnapshot().sceneID, 'drawn', 0)

  results[0] = result('a', 1, 2, { revision: '2' })
  node.streams[0].result(results[0])
  store.decide('judged_good', minViewingTime)
  await settle()
  expect(store.getSnapshot().staleDecisions).toMatchObject([{ resultID: 'a', revision: '1' }])
  expect(node.kindsOn('a')).toEqual([])
})

test('the count is of parts, and of the present operator', async () => {
  const store = await openStore(createFakeNode([result('a', 1, 2), result('b', 2, 2)]))
  const counts = []
  for (let i = 0; i < 3; i++) {
    decide(store, 'real')
    counts.push(store.getSnapshot().decidedCount)
  }
  store.dispatch({ type: 'operatorChanged', name: 'Anna' })
  expect([...counts, store.getSnapshot().decidedCount]).toEqual([0, 1, 1, 0])
})

/** Li Na decides one of the two defects of a. Then `meanwhile` runs, and Wang judges a bad. */
async function finishBehindHerBack(meanwhile: (store: ReviewStore) => void) {
  const node = createFakeNode([result('a', 1, 2), result('b', 2)])
  const store = await openStore(node)
  store.dispatch({ type: 'attendanceChanged', attended: true })
  await settle()
  decide(store, 'real')
  await settle()
  meanwhile(store)
  decide(await openStore(node, memoryStorage(), memoryStorage(), 'Wang'), 'judged_bad')
  await settle()
  return { node, store }
}

test('back from another view, the page leaves a part that a colleague has finished', async () => {
  const { node, store } = await finishBehindHerBack((it) =>
    it.dispatch({ type: 'attendanceChanged', attended: false }),
  )
  store.dispatch({ type: 'attendanceChanged', attended: true })
  decide(store, 'false_call')
  await settle()
  expect(store.getSnapshot()).toMatchObject({ current: { id: 'b' }, notice: 'finishedMeanwhile' })
  expect(node.kindsOn('a')).toEqual(['real', 'judged_bad'])
})

test('a key on a part that a colleague has finished on the screen needs a confirmation', async () => {
  const { node, store } = await finishBehindHerBack(() => {})
  node.streams[0].result(await node.getResult('a'))
  await settle()
  decide(store, 'false_call')
  expect(store.getSnapshot().overrulePrompt).toMatchObject({ theirs: [{ kind: 'judged_bad' }] })
  store.dispatch({ type: 'overruleAnswered', confirmed: false })
  await settle()
  expect(store.getSnapshot().current?.id).toBe('b')
  expect(node.kindsOn('a')).toEqual(['real', 'judged_bad'])
})
