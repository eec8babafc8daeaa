import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  formatDateTime,
  fromLocalTime,
  isInOtherZone,
  plantZone,
  setPlantZone,
  toLocalTime,
} from '../src/i18n/time.ts'
import { inPageWords } from '../src/problems/pageWords.ts'

process.env.TZ = 'Europe/Berlin'

test.each([
  ['Asia/Shanghai', '2026-12-31 01:30'],
  ['Asia/Kathmandu', '2026-12-30 23:15'],
  ['America/St_Johns', '2026-12-30 14:00'],
  ['UTC', '2026-12-30 17:30'],
])('a time is shown as the clock in %s shows it', (zone, want) => {
  setPlantZone(zone)
  expect(formatDateTime('2026-12-30T17:30:00Z')).toBe(want)
})

test('a zone that the browser does not know becomes UTC', () => {
  setPlantZone('Mars/Olympus')
  expect(plantZone()).toBe('UTC')
})

test('the zone is named if the clocks differ in either half of the year', () => {
  const differs = (zone: string) => {
    setPlantZone(zone)
    return isInOtherZone()
  }
  const zones = ['Europe/Paris', 'Africa/Lagos', 'Africa/Maputo']
  expect(zones.map(differs)).toEqual([false, true, true])
})

test('a repeated hour means its first time, and a skipped midnight the start of its day', () => {
  setPlantZone('America/New_York')
  expect(fromLocalTime('2026-11-01T01:30')).toBe('2026-11-01T05:30:00.000Z')
  setPlantZone('America/Santiago')
  expect(fromLocalTime('2026-09-06T00:00')).toBe('2026-09-06T04:00:00.000Z')
})

test('a time with a zone, and text that is no time, stay as they are', () => {
  for (const text of ['2026-01-01T08:00:00+08:00', '2026-13-01T08:00', 'soon', '']) {
    expect(fromLocalTime(text)).toBe(text)
  }
})

test('a shown time is read back as the same reading of the clock', () => {
  const zones = fc.constantFrom('Europe/Berlin', 'Australia/Lord_Howe', 'America/Santiago')
  const property = fc.property(zones, fc.integer({ min: 1.7e9, max: 1.9e9 }), (zone, seconds) => {
    setPlantZone(zone)
    const shown = toLocalTime(1000 * seconds)
    expect(toLocalTime(fromLocalTime(shown))).toBe(shown)
  })
  fc.assert(property, { seed: 152, numRuns: 300 })
})

test('a message of the node has the plant’s times, except in a command or a quotation', () => {
  setPlantZone('Asia/Shanghai')
  expect(inPageWords('from 2026-12-30T17:30:05.25Z to 2026-12-30T19:00:00+01:00.')).toBe(
    'from 2026-12-31 01:30:05 to 2026-12-31 02:00:00.',
  )
  const exact = 'run assay replay --since 2026-12-30T17:30:05Z, not "2026-12-30T17:30:05Z"'
  expect(inPageWords(exact)).toBe(exact)
})
