import { expect, test, vi } from 'vitest'
import type { Kind, Word } from '../src/state/item.ts'
import { renewEvery } from '../src/state/claims.ts'
import { Refused, type Node } from '../src/api/client.ts'
import { dwell } from '../src/state/display.ts'
import { Station } from '../src/state/store.ts'
import type { Listener } from '../src/api/stream.ts'
import type { Claim, Result } from '../src/wire.ts'
import { judgement, result } from './fixtures.ts'

/** Polls for as long as a busy machine may take. */
const soon = (is: () => void) => vi.waitFor(is, { timeout: 60_000 })

/** What the browser keeps. */
function storage(): Storage {
  const m = new Map<string, string>()
  return {
    get length() {
      return m.size
    },
    key: (i) => [...m.keys()][i] ?? null,
    getItem: (k) => m.get(k) ?? null,
    setItem: (k, v) => void m.set(k, v),
    removeItem: (k) => void m.delete(k),
    clear: () => m.clear(),
  }
}

/** A node with boards that records words, or does not while fault is set. */
function fakeNode(boards: Result[]) {
  const claims = new Map<string, Claim>()
  const n = {
    fault: undefined as Error | undefined,
    calls: 0,
    words: (id: string) => boards.find((b) => b.id === id)!.dispositions.map((d) => d.kind),
    claims,
    streams: [] as Listener[],
    watch: (_: URLSearchParams, on: Listener) => {
      n.streams.push(on)
      return () => {}
    },
    claim: vi.fn(async (resultId: string, operator: string, client: string) => {
      const claim: Claim = claims.get(resultId) ?? { resultId, operator, client }
      claims.set(resultId, claim)
      return {
        granted: claim.client === client,
        claim,
        result: boards.find((b) => b.id === resultId)!,
      }
    }),
    release: async (id: string, _: string, client: string) => {
      if (claims.get(id)?.client === client) claims.delete(id)
    },
    decideBulk: vi.fn<Node['decideBulk']>(async (_, d) => ({
      recorded: d.results.length,
      skipped: [],
    })),
    withdrawBulk: vi.fn<Node['withdrawBulk']>(),
    list: async () => ({
      results: boards.filter((b) => !b.dispositions.length),
      nextPageToken: '',
      left: boards.filter((b) => !b.dispositions.length).length,
    }),
    result: async (id: string) => boards.find((b) => b.id === id)!,
    withSerial: async (serial: string) => boards.filter((b) => b.frame?.serial === serial),
    members: async () => ({ members: [], warnings: [], differences: [] }),
    ready: async () => ({ ready: true, reasons: [], warnings: [] }),
    recipe: async () => ({ references: [], classes: {}, pxPerMm: {} }),
    say: async (id: string, operator: string, words: Word[], revision?: string) => {
      n.calls++
      if (n.fault) throw n.fault
      const at = boards.findIndex((b) => b.id === id),
        had = boards[at].dispositions
      const fresh = words
        .filter((w) => !had.some((d) => d.id === w.id))
        .map((w) => ({ ...w, operator, at: null }))
      if (!fresh.length) return boards[at]
      if (revision && revision !== boards[at].revision) throw new Refused('stale', 412)
      return (boards[at] = {
        ...boards[at],
        revision: `${Number(boards[at].revision) + 1}`,
        dispositions: [...had, ...fresh],
        effective: { verdict: 'VERDICT_PASS', source: 'SOURCE_OPERATOR', reason: '' },
      })
    },
  }
  return n satisfies Node
}

let clock = 0

/** Looks at the picture for long enough, then decides. */
function decide(s: Station, kind: Kind, missed?: Parameters<Station['say']>[2]): void {
  s.shown(s.snapshot().scene, 'drawn', clock)
  s.say(kind, (clock += dwell), missed)
}

async function begin(node: Node, lasting = storage(), session = storage(), author = 'Li Na') {
  const station = new Station(node, lasting, session)
  station.setAuthor(author)
  const stop = station.start()
  await soon(() => expect(station.snapshot().loading).toBe(false))
  stop()
  return station
}

test('a word shows at once and leads on; undo leads back over boards, also after a reload', async () => {
  const node = fakeNode([result('a', 1, 2), result('b', 2, 1)]),
    lasting = storage(),
    session = storage()
  let s = await begin(node, lasting, session)
  expect([s.snapshot().current?.id, s.snapshot().call]).toEqual(['a', 0])
  decide(s, 'false_call')
  expect([s.snapshot().current?.id, s.snapshot().call]).toEqual(['a', 1])
  decide(s, 'real')
  expect(s.snapshot().current?.id).toBe('b')
  decide(s, 'judged_bad')
  expect(s.snapshot().current).toBeUndefined()
  await soon(() => expect(s.snapshot().waiting).toBe(0))

  s = await begin(node, lasting, session)
  expect(s.snapshot().queue.boards).toHaveLength(0)
  await s.undo((clock += dwell))
  expect(s.snapshot().current?.id).toBe('b')
  await s.undo((clock += dwell))
  expect([s.snapshot().current?.id, s.snapshot().call]).toEqual(['a', 1])
  await soon(() => expect(node.words('a')).toEqual(['false_call', 'real', 'withdrawn']))
  expect(node.words('b')).toEqual(['judged_bad', 'withdrawn'])
})

test('an undo holds when the stream is quicker than the result that was asked for', async () => {
  const node = fakeNode([result('a', 1), result('b', 2)]),
    lasting = storage(),
    session = storage()
  let s = await begin(node, lasting, session)
  decide(s, 'real')
  await soon(() => expect(s.snapshot().waiting).toBe(0))

  s = await begin(node, lasting, session)
  const read = node.result,
    decided = await read('a')
  node.result = async (id) => {
    await soon(() => expect([node.words(id).length, s.snapshot().waiting]).toEqual([2, 0]))
    node.streams.at(-1)!.result(await read(id))
    return decided
  }
  await s.undo((clock += dwell))
  expect([s.snapshot().current?.id, s.snapshot().left]).toEqual(['a', 2])
})

test.each(['comes', 'fails'])(
  'without a stream, a slow list is not given up before it %s',
  async (how) => {
    const node = fakeNode([result('a', 1)]),
      list = node.list,
      asked: (() => void)[] = []
    node.list = () =>
      new Promise((come, fail) =>
        asked.push(() => (how === 'comes' ? come(list()) : fail(new Error('no answer')))),
      )
    const s = new Station(node, storage(), storage())
    s.start()
    node.streams[0].lost()
    expect(asked).toHaveLength(1)
    asked[0]()
    await soon(() =>
      expect(how === 'comes' ? s.snapshot().current : s.snapshot().awaySince).toBeDefined(),
    )
    node.streams[0].lost()
    expect(asked).toHaveLength(2)
  },
)

test('while the node is away the page runs ahead by five words, keeps them over a reload, and sends each once', async () => {
  const node = fakeNode([result('a', 1, 9)]),
    lasting = storage()
  const s = await begin(node, lasting)
  node.fault = new Error('no answer')
  for (let i = 0; i < 7; i++) decide(s, 'false_call')
  expect([s.snapshot().waiting, s.snapshot().notice, s.snapshot().call]).toEqual([5, 'ahead', 5])
  node.fault = undefined
  await begin(node, lasting)
  await soon(() => expect(node.words('a')).toHaveLength(5))
  s.retry()
  await soon(() => expect(s.snapshot().waiting).toBe(0))
  expect(node.words('a')).toHaveLength(5)
})

test('a word that the node refuses is named and kept, and the others go on', async () => {
  const node = fakeNode([result('a', 1, 1), result('b', 2, 1)])
  const s = await begin(node)
  node.fault = new Refused('no such result', 404)
  decide(s, 'real')
  await soon(() =>
    expect(s.snapshot().refused).toMatchObject([{ board: 'a', refused: 'no such result' }]),
  )
  expect(s.said(s.snapshot().queue.boards[0]).open).toBe(true)
  node.fault = undefined
  decide(s, 'real')
  await soon(() => expect(node.words('b')).toEqual(['real']))
  s.retry()
  await soon(() => expect(node.words('a')).toEqual(['real']))
})

test('nobody decides without a name', async () => {
  const node = fakeNode([result('a', 1, 1)])
  const s = new Station(node, storage(), storage())
  const stop = s.start()
  await soon(() => expect(s.snapshot().current?.id).toBe('a'))
  stop()
  decide(s, 'real')
  expect([s.snapshot().notice, node.calls]).toEqual(['name', 0])
})

test('a missed defect is recorded with its class and place, and the chosen one still waits', async () => {
  const node = fakeNode([result('a', 1, 2)])
  const s = await begin(node),
    box = { x1: 1, y1: 2, x2: 3, y2: 4 }
  decide(s, 'escape', { class: 'spur', code: 'E7', box })
  expect([s.snapshot().current?.id, s.snapshot().call]).toEqual(['a', 0])
  expect(s.said(s.snapshot().current!).missed).toMatchObject([
    { kind: 'escape', class: 'spur', code: 'E7', box },
  ])
  await soon(() => expect(node.words('a')).toEqual(['escape']))
  await s.undo((clock += dwell))
  expect(s.said(s.snapshot().queue.boards[0]).missed).toEqual([])
})

test('a decision counts only after its picture was on the screen for a moment', async () => {
  const s = await begin(fakeNode([result('a', 1, 1), result('b', 2, 1), result('c', 3, 1)])),
    first = s.snapshot().scene
  const tried = (kind: Kind, at: number) => {
    s.say(kind, at)
    return s.snapshot().notice ?? s.snapshot().current?.id
  }
  expect(tried('false_call', 1000)).toBe('tooSoon')
  s.shown(first, 'loading', 0)
  expect([tried('false_call', 1000), tried('judged_good', 1000)]).toEqual(['tooSoon', 'tooSoon'])
  s.shown(first, 'drawn', 1000)
  expect([tried('false_call', 999 + dwell), tried('false_call', 1000 + dwell)]).toEqual([
    'tooSoon',
    'b',
  ])
  s.shown(first, 'drawn', 1000) // a late report about the board before
  expect(tried('false_call', 2000)).toBe('tooSoon')
  s.shown(s.snapshot().scene, 'missing', 2000)
  expect([tried('false_call', 3000), tried('judged_good', 3000)]).toEqual(['notDrawn', 'c'])
  await s.undo(4000)
  await s.undo(4050)
  expect(s.snapshot().decided).toBe(1)
})

test('waiting decisions keep their order when the clock is set back, and none is stale for the one before it', async () => {
  const node = fakeNode([result('a', 1, 3)]),
    away = { ...node, say: () => new Promise<Result>(() => {}) },
    lasting = storage()
  for (const [i, kind] of (['false_call', 'real', 'judged_bad'] as const).entries()) {
    vi.setSystemTime(1e12 - i * 3600_000)
    decide(await begin(away, lasting), kind)
  }
  vi.useRealTimers()
  await begin(node, lasting)
  await soon(() => expect(node.words('a')).toEqual(['false_call', 'real', 'judged_bad']))
})

test("an answer that was lost does not carry the next decision past another person's", async () => {
  const node = fakeNode([result('a', 1, 2)]),
    lasting = storage(),
    engineer = await begin(node, storage(), storage(), 'engineer')
  const li = await begin(
    { ...node, say: (...all) => node.say(...all).then(() => new Promise(() => {})) },
    lasting,
  )
  decide(li, 'false_call')
  decide(li, 'judged_good')
  await engineer.open('a')
  decide(engineer, 'real')
  const morning = await begin(node, lasting)
  await soon(() => expect(morning.snapshot().stale).toHaveLength(1))
  expect(node.words('a')).toEqual(['false_call', 'real'])
})

test("nobody sends, sees or undoes another person's waiting decisions", async () => {
  const node = fakeNode([result('a', 1, 1)]),
    s = await begin(node)
  node.fault = new Error('no answer')
  decide(s, 'judged_good')
  s.setAuthor('Anna')
  node.fault = undefined
  await s.undo((clock += dwell))
  s.retry()
  expect(s.snapshot()).toMatchObject({
    notice: 'nothingToUndo',
    waiting: 0,
    left: 1,
    ofOthers: [{ operator: 'Li Na' }],
  })
  expect(node.words('a')).toEqual([])
  s.setAuthor('Li Na')
  await soon(() => expect(node.words('a')).toEqual(['judged_good']))
})

test('the second person gets the next part, and no key counts before the claim is answered', async () => {
  const node = fakeNode([result('a', 1), result('b', 2)]),
    li = await begin(node),
    anna = await begin(node, storage(), storage(), 'Anna')
  for (const s of [li, anna]) s.attend(true)
  decide(anna, 'real')
  await soon(() => expect([li, anna].map((s) => s.snapshot().current?.id)).toEqual(['a', 'b']))
  expect(node.words('a')).toEqual([])
})

test('a reload returns to its own claimed part, even if the claims come before the name', async () => {
  const node = fakeNode([result('a', 1), result('b', 2), result('c', 3)]),
    session = storage(),
    s = new Station(node, storage(), session)
  const claims = [
    { resultId: 'a', operator: 'Anna', client: 'other' },
    { resultId: 'b', operator: 'Li Na', client: session.getItem('assay.client')! },
  ]
  s.start()
  node.streams[0].status({ open: 3, held: 0, claims })
  await soon(() => expect(s.snapshot().loading).toBe(false))
  expect(s.snapshot().current?.id).toBe('b')
  s.setAuthor('Wang') // the next shift at the same screen
  expect([...s.snapshot().others.values()]).toEqual(['Anna', 'Li Na'])
})

test('a claim is renewed, and kept until its decision is recorded', async () => {
  const node = fakeNode([result('a', 1)]),
    s = await begin(node)
  vi.useFakeTimers()
  s.attend(true)
  await vi.advanceTimersByTimeAsync(2 * renewEvery)
  expect(node.claim).toHaveBeenCalledTimes(3)
  node.fault = new Error('no answer')
  decide(s, 'real')
  await vi.advanceTimersByTimeAsync(1000)
  expect([s.snapshot().current, node.claims.size]).toEqual([undefined, 1])
  node.fault = undefined
  await vi.advanceTimersByTimeAsync(10_000)
  expect(node.claims.size).toBe(0)
  vi.useRealTimers()
})

test('a part that was decided since the list came is not offered', async () => {
  const node = fakeNode([result('a', 1), result('b', 2)]),
    late = await begin(node)
  decide(await begin(node), 'real')
  late.attend(true)
  await soon(() => expect(late.snapshot().current?.id).toBe('b'))
})

test('events that overtake the list count, and a restored database may have lower revisions', async () => {
  const boards = [result('a', 1)],
    node = fakeNode(boards),
    s = new Station(node, storage(), storage())
  s.start()
  node.streams[0].result(result('a', 1, 1, { revision: '9', superseded: true }))
  node.streams[0].result((boards[1] = result('b', 2)))
  await soon(() => expect(s.snapshot()).toMatchObject({ current: { id: 'b' }, left: 1 }))
  node.streams[0].result(result('a', 1))
  s.accept()
  expect(s.snapshot().left).toBe(1)
  node.streams[0].opened(false)
  await soon(() => expect(s.snapshot().queue.boards[0].result.revision).toBe('1'))
})

test('a bulk decision that broke off is undone as one, also after a reload and a failed undo', async () => {
  const node = fakeNode([]),
    session = storage(),
    targets = Array.from({ length: 600 }, (_, i) => ({ id: `${i}`, revision: '1', shown: true }))
  node.decideBulk
    .mockResolvedValueOnce({ recorded: 250, skipped: [] })
    .mockRejectedValueOnce(new Error('no answer'))
  await expect(
    (await begin(node, storage(), session)).decideBulk('x', 'judged_good', '', targets),
  ).rejects.toThrow()
  const s = await begin(node, storage(), session)
  node.withdrawBulk
    .mockRejectedValueOnce(new Error('no answer'))
    .mockResolvedValueOnce({ recorded: 250, skipped: [] })
  for (const notice of ['undoFailed', 'bulkUndone', 'nothingToUndo']) {
    await s.undo((clock += dwell))
    expect(s.snapshot().notice).toBe(notice)
  }
})

test('the grid follows no events during its own bulk decision, and does again after success or failure', async () => {
  const node = fakeNode([]),
    streams = new Set<Listener>()
  node.watch = (_, on) => {
    streams.add(on)
    return () => void streams.delete(on)
  }
  const s = await begin(node, storage(), storage())
  s.start({ list: 'queue', filter: {}, grid: true })
  for (const fails of [true, false]) {
    if (fails) node.decideBulk.mockRejectedValueOnce(new Error('no answer'))
    const failed = s
      .decideBulk('x', 'judged_bad', '', [{ id: 'a', revision: '1', shown: true }])
      .then(
        () => false,
        () => true,
      )
    expect([streams.size, await failed, streams.size]).toEqual([0, fails, 1])
  }
})

test.each([
  { reason: 'REPEATED_IMAGE' },
  { facts: { aligned: false, shiftX: 0, shiftY: 0, repeated: true } },
])(
  '"good" for the image of a frozen camera is not sent, and the page says why: %o',
  async (frozen) => {
    const node = fakeNode([result('a', 1, 0, { judgements: [judgement([], frozen)] })])
    const station = await begin(node)
    decide(station, 'judged_good')
    expect(station.snapshot()).toMatchObject({ notice: 'frozen', waiting: 0, current: { id: 'a' } })
    decide(station, 'judged_bad')
    await soon(() => expect(node.words('a')).toEqual(['judged_bad']))
  },
)
