// Properties of the page's state that must hold however the network delays, reorders and loses messages.
import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { shortName } from '../src/api/enums.ts'
import type { Disposition, DispositionKind } from '../src/state/item.ts'
import { maxUnsent } from '../src/state/outbox.ts'
import type { ReviewStore } from '../src/state/store.ts'
import { decide, nextKeyTime } from './fakeNode.ts'
import { result } from './fixtures.ts'
import { Simulation } from './simulation.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.clearAllTimers()
  vi.useRealTimers()
})

const options = { seed: 46, numRuns: 200 }
const ids = ['a', 'b', 'c', 'd']
const createResults = () => ids.map((id, second) => result(id, second, 2))

const anyID = fc.constantFrom(...ids)
const anyKind = fc.constantFrom<DispositionKind>('real', 'false_call', 'judged_good', 'judged_bad')
const step = <Type extends string, Arg>(type: Type, weight: number, arg: fc.Arbitrary<Arg>) => ({
  weight,
  arbitrary: fc.record({ type: fc.constant(type), arg }),
})
const none = fc.constant(null)

const networkSteps = [
  step('deliver', 14, fc.nat(20)),
  step('lose', 1, fc.nat(20)),
  step('streamEvent', 3, none),
  step('wait', 2, fc.constantFrom(50, 1000, 20_000)),
  step('refreshList', 1, none),
  step('reloadResult', 2, anyID),
] as const
const peopleSteps = [
  step('decide', 5, anyKind),
  step('select', 2, anyID),
  step('scan', 1, anyID),
  step('undo', 1, none),
  step('otherPersonDecides', 2, anyID),
] as const
const reloadStep = step('reloadPage', 1, none)

type AnyStep = (typeof networkSteps | typeof peopleSteps)[number] | typeof reloadStep
type ValueOf<T> = T extends fc.Arbitrary<infer Value> ? Value : never
type Step = ValueOf<AnyStep['arbitrary']>

const sequenceOf = (steps: readonly AnyStep[], maxLength: number) =>
  fc.array(fc.oneof(...steps), { maxLength, size: 'max' })

let nextID = 0

function otherPersonsDisposition(): Disposition {
  const id = `other-${nextID++}`
  return {
    id,
    kind: 'real',
    judgement: 0,
    defectId: 1,
    comment: '',
    withdrawnId: '',
    class: '',
    code: '',
    box: null,
  }
}

/** Decides with a unique comment. Returns what the operator saw, if the page has accepted the decision. */
function decideAndTrace(store: ReviewStore, kind: DispositionKind) {
  const comment = `decision ${nextID++}`
  store.dispatch({ type: 'noteChanged', note: comment })
  const { current, defectIndex } = store.getSnapshot()
  const { history } = store.getState()
  decide(store, kind)
  store.dispatch({ type: 'overruleAnswered', confirmed: true })
  if (store.getState().history === history) return undefined

  const isOnDefect = kind === 'real' || kind === 'false_call'
  const defectId = isOnDefect ? current!.defects[defectIndex].refs[0].defectId : 0
  return { comment, kind, defectId, seen: current!.result }
}

async function run(simulation: Simulation, { type, arg }: Step): Promise<unknown> {
  const { store, node } = simulation
  switch (type) {
    case 'deliver':
    case 'lose':
      return simulation.movePacket(arg, type)
    case 'streamEvent':
      return simulation.deliverEvent()
    case 'wait':
      return vi.advanceTimersByTimeAsync(arg)
    case 'refreshList':
      return store.dispatch({ type: 'retryPressed' })
    case 'reloadResult':
      return store.dispatch({ type: 'reloadRequested', id: arg })
    case 'decide':
      return decideAndTrace(store, arg)
    case 'select':
      return store.dispatch({ type: 'itemSelected', id: arg })
    case 'scan':
      return void store.openSerial(arg)
    case 'undo':
      return store.undo(nextKeyTime())
    case 'otherPersonDecides':
      await node.addDispositions(arg, 'Anna', [otherPersonsDisposition()])
      return simulation.collectEvents()
    case 'reloadPage':
      return simulation.reload()
  }
}

test('a stale response never overwrites a newer state', async () => {
  const property = fc.asyncProperty(
    sequenceOf([...networkSteps, ...peopleSteps], 120),
    async (steps) => {
      let shown = new Map<string, number>()
      const regressions: string[] = []
      const simulation = new Simulation(createResults(), (store) => {
        const { items } = store.getSnapshot().queue
        const revisions = new Map(items.map((item) => [item.id, Number(item.result.revision)]))
        for (const [id, revision] of revisions) {
          if (revision < (shown.get(id) ?? 0)) {
            regressions.push(`${id}: ${shown.get(id)} to ${revision}`)
          }
        }
        shown = revisions
      })
      for (const next of steps) await run(simulation, next)
      await simulation.drain()
      expect(regressions).toEqual([])
    },
  )
  await fc.assert(property, options)
})

test('a decision is recorded once, on the state that the operator saw, or the operator learns of the conflict', async () => {
  // Without undo, which may take an unrecorded decision out of the outbox.
  const withoutUndo = peopleSteps.filter((candidate) => candidate !== peopleSteps[3])
  const outcomes = { recorded: 0, stale: 0, crossed: 0 }
  const property = fc.asyncProperty(
    sequenceOf([...networkSteps, ...withoutUndo, reloadStep], 120),
    async (steps) => {
      const simulation = new Simulation(createResults())
      await simulation.drain()
      const accepted = []
      for (const next of steps) {
        if (next.type === 'decide') accepted.push(decideAndTrace(simulation.store, next.arg))
        else await run(simulation, next)
      }
      await simulation.drain()

      const { staleDecisions } = simulation.store.getSnapshot()
      for (const { comment, kind, defectId, seen } of accepted.filter(
        (trace) => trace !== undefined,
      )) {
        const recorded = simulation.results.flatMap(({ id, dispositions }) =>
          dispositions.flatMap((d, index) => {
            const byOthers = dispositions
              .slice(0, index)
              .filter(({ operator }) => operator === 'Anna')
            return d.comment === comment
              ? { id, kind: shortName(d.kind, 'DISPOSITION_KIND_'), defectId: d.defectId, byOthers }
              : []
          }),
        )
        const stale = staleDecisions.filter(
          (decision) => decision.dispositions[0].comment === comment,
        )
        if (stale[0]?.recorded) {
          outcomes.crossed++
          expect(['real', 'judged_bad']).toContain(kind)
          expect(recorded).toMatchObject([{ id: seen.id, kind, defectId }])
        } else if (stale.length > 0) {
          outcomes.stale++
          expect([recorded, stale.map((decision) => decision.resultID)]).toEqual([[], [seen.id]])
        } else {
          outcomes.recorded++
          const byOthers = seen.dispositions.filter(({ operator }) => operator === 'Anna')
          expect(recorded).toEqual([{ id: seen.id, kind, defectId, byOthers }])
        }
      }
    },
  )
  await fc.assert(property, options)

  // The property must have met each case.
  expect(Math.min(...Object.values(outcomes))).toBeGreaterThan(50)
})

test('the final state does not depend on the order of responses', async () => {
  // The other person works on d, so that no decision is a conflict, whose winner would depend on the order.
  const move = fc.record({
    id: anyID,
    defectIndex: fc.nat(1),
    kind: anyKind,
    network: sequenceOf(networkSteps, 15),
  })

  async function play(moves: ValueOf<typeof move>[], inOrder: boolean) {
    const simulation = new Simulation(createResults())
    const { store, node } = simulation
    await simulation.drain()
    for (const { id, defectIndex, kind, network } of moves) {
      if (id === 'd') {
        await run(simulation, { type: 'otherPersonDecides', arg: id })
      } else {
        store.dispatch({ type: 'itemSelected', id })
        store.dispatch({ type: 'defectSelected', index: defectIndex })
        decide(store, kind)
      }
      if (inOrder) await simulation.drain()
      else for (const next of network) await run(simulation, next)
    }
    await simulation.drain()

    const { queue, openCount, decidedCount, staleDecisions, refusedDecisions } = store.getSnapshot()
    const untouched = [...queue.items, ...queue.arrivals].filter(
      (item) => item.dispositions.length === 0,
    )
    const outdated = queue.items.filter((item) => !simulation.results.includes(item.result))
    return {
      recorded: ids.map(node.kindsOn),
      untouched: untouched.map(({ id }) => id).sort(),
      outdated,
      decidedCount,
      staleDecisions,
      refusedDecisions,
      openCount,
    }
  }

  const property = fc.asyncProperty(
    fc.array(move, { minLength: 1, maxLength: maxUnsent }),
    async (moves) => {
      expect(await play(moves, false)).toEqual(await play(moves, true))
    },
  )
  await fc.assert(property, options)
})
