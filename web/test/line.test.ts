import { expect, test } from 'vitest'
import { firstLine } from '../src/line/api.ts'
import {
  failsTooOften,
  formatPercent,
  hasOwnPlace,
  imageTitle,
  isDimension,
  partsPerMinute,
  placeEvents,
} from '../src/line/format.ts'
import type { Recipe } from '../src/wire.gen.ts'

test('a share is never rounded to none or to all', () => {
  expect([null, 0, 0.0001, 0.9721, 0.9999, 1].map(formatPercent)).toEqual([
    '–',
    '0.0 %',
    '< 0.1 %',
    '97.2 %',
    '> 99.9 %',
    '100.0 %',
  ])
})

test('only lengths and angles have a capability', () => {
  const units = ['mm', 'px', '°', '', '%', 'px²']
  expect(units.filter((unit) => isDimension({ value: { unit } }))).toEqual(['mm', 'px', '°'])
})

test('an image is named by its product, and by what tells it from the others', () => {
  const all = [
    { station: 'gum', recipe: 'gum', reference: 'part' },
    { station: 'aoi', recipe: 'board', view: 'top' },
    { station: 'aoi', recipe: 'board', view: 'bottom' },
  ]
  expect(all.map((it) => imageTitle(it, all))).toEqual(['gum', 'board · top', 'board · bottom'])
})

test('the rate falls while a station stands still', () => {
  const parts = ['2026-12-25T08:00:02Z', '2026-12-25T08:00:01Z', '2026-12-25T08:00:00Z']
  expect([
    partsPerMinute(parts, parts[0]),
    partsPerMinute(parts, '2026-12-25T13:40:00+05:30'),
    partsPerMinute([], parts[0]),
  ]).toEqual([60, 0.2, 0])
})

test('only a sample with too many failures is marked', () => {
  const limits = { lower: 0.02, upper: 0.1, exact: false, beyond: true }
  expect([0, 0.2].map((failedShare) => failsTooOften({ limits, failedShare }))).toEqual([
    false,
    true,
  ])
})

test('an event stands at its time, or before the next sample', () => {
  const at = (clock: string) => `2026-12-30T${clock}:00Z`
  const samples = [
    { from: at('08:00'), to: at('09:00') },
    { from: at('12:00'), to: at('13:00') },
  ]
  const events = ['08:30', '08:31', '10:00', '14:00'].map((clock) => ({
    kind: 'camera',
    time: at(clock),
    subject: '',
  }))
  expect(placeEvents(events, samples, 0.1).map((mark) => [mark.x, mark.events.length])).toEqual([
    [0.25, 2],
    [0.5, 1],
    [1, 1],
  ])
})

test('the defect map leaves out the faults of a whole box', () => {
  const classes = ['below_limit', 'edge_not_found', 'code_unread', 'no_cap', 'missing', 'scratch']
  const placed = (rule: object) => {
    const recipe = { classifierClasses: ['no_cap'], classes: { screw: rule }, tools: {} }
    return classes.filter((name) => hasOwnPlace(name, recipe as unknown as Recipe))
  }
  expect(placed({})).toEqual(['missing', 'scratch'])
  expect(placed({ expect: { min: 4, max: 4 } })).toEqual(['scratch'])
})

test('the page opens on a production line, and not on the calls or the samples', () => {
  expect(firstLine(['calls', 'line-2', 'samples'])).toBe('line-2')
  expect(firstLine(['calls', 'samples'])).toBe('samples')
  expect(firstLine(['calls'])).toBe('calls')
  expect(firstLine([])).toBeUndefined()
})
