import { expect, test } from 'vitest'
import { needsRepairOnOtherLine, partState } from '../src/details/partState.ts'
import type { Part, StandingFinding } from '../src/wire.gen.ts'
import { part } from './fixtures.ts'

/** A run whose frames have the ids "top 1" and "bottom 1" for the number 1. */
const run = (number: number, more: Partial<Part> = {}): Part =>
  part({
    id: `top ${number}`,
    run: number,
    views: ['top', 'bottom'].map((view) => ({
      view,
      verdict: 'VERDICT_FAIL',
      frames: 1,
      resultIds: [`${view} ${number}`],
    })),
    ...more,
  })

const called: StandingFinding = {
  line: '',
  station: '',
  serial: '',
  partId: 'top 1',
  run: 1,
  view: 'bottom',
  kind: 'FINDING_KIND_CALLED',
  verdict: 'VERDICT_FAIL',
  repaired: false,
}
const held: StandingFinding = { ...called, view: 'top', kind: 'FINDING_KIND_HELD' }
const repaired = { ...called, repaired: true }
const retested = (...standing: StandingFinding[]) => [
  run(2, { standing }),
  run(1, { replaced: true }),
]

test('every other frame of the part leads to the frame with the defect', () => {
  const links = ['top 2', 'top 1', 'bottom 1'].map(
    (id) => partState(id, retested(called))?.otherFinding?.resultId,
  )
  expect(links).toEqual(['bottom 1', 'bottom 1', undefined])
})

test.each([
  ['nothing', [], { repairable: false, awaitsRun: false, otherFinding: undefined }],
  ['a defect', [called], { repairable: true, awaitsRun: false }],
  ['a repaired defect', [repaired], { repairable: true, awaitsRun: true }],
  ['a hold', [{ ...held, repaired: true }], { repairable: false, awaitsRun: false }],
  [
    'a repaired defect and a hold',
    [repaired, held],
    { awaitsRun: false, otherFinding: { finding: held } },
  ],
])('the next step where %s stands', (_, standing, want) => {
  expect(partState('top 2', retested(...standing))).toMatchObject(want)
})

test("an earlier part on a carrier is not offered the repair of the carrier's last part", () => {
  expect(
    partState('top 1', [run(2, { carrier: true, standing: [called] }), run(1, { carrier: true })]),
  ).toBeUndefined()
})

test('only an unrepaired defect of another line needs a repair there', () => {
  const elsewhere = { line: 'L2', station: 'aoi' }
  const needs = (finding: StandingFinding) =>
    needsRepairOnOtherLine(run(1, { line: 'L1', standing: [finding] }))
  expect(needs({ ...called, ...elsewhere })).toBe(true)
  const others = [
    called,
    { ...called, line: 'L1', station: 'final' },
    { ...repaired, ...elsewhere },
    { ...held, ...elsewhere },
  ]
  expect(others.filter(needs)).toEqual([])
})

test('a defect lists the repairs of its part that other stations have recorded', () => {
  const repair = (id: string, hour: number) => ({
    id,
    by: 'Li',
    recordedBy: '',
    code: '',
    note: '',
    at: `2027-01-04T${hour}:00:00Z`,
  })
  const here = [run(1, { product: 'board', repairs: [repair('everywhere', 12)] })]
  const elsewhere = [
    run(2, { repairs: [repair('at the packer', 11), repair('everywhere', 12)] }),
    run(3, { carrier: true, repairs: [repair('of a tray', 10)] }),
    run(4, { product: 'cover', repairs: [repair('of another product', 10)] }),
  ]
  const listed = partState('top 1', here, elsewhere)?.repairs.map(({ id }) => id)
  expect(listed).toEqual(['at the packer', 'everywhere'])
})
