import { expect, test } from 'vitest'
import {
  failsTooOften,
  formatDateAndClock,
  formatPercent,
  partsPerMinute,
} from '../src/line/format.ts'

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

test('the rate falls while a station stands still', () => {
  const parts = ['2026-12-25T08:00:02Z', '2026-12-25T08:00:01Z', '2026-12-25T08:00:00Z']
  expect([
    partsPerMinute(parts, parts[0]),
    partsPerMinute(parts, '2026-12-25T13:40:00+05:30'),
    partsPerMinute([], parts[0]),
  ]).toEqual([60, 0.2, 0])
})

test("times stay in the plant's zone", () =>
  expect(formatDateAndClock('2026-12-25T00:15:00+05:45')).toBe('2026-12-25 00:15'))

test('only a sample with too many failures is marked', () => {
  const limits = { lower: 0.02, upper: 0.1, exact: false, beyond: true }
  expect([0, 0.2].map((failedShare) => failsTooOften({ limits, failedShare }))).toEqual([
    false,
    true,
  ])
})
