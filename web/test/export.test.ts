import { expect, test } from 'vitest'
import { ignoredFilters } from '../src/export/filters.ts'

test('an export names the filters that it does not apply', () => {
  expect(ignoredFilters({ lot: 'A', class: 'short' }, 'defects')).toEqual([])
  expect(ignoredFilters({ lot: 'A', class: 'short' }, 'parts')).toEqual(['class'])
  expect(
    ignoredFilters({ verdict: 'FAIL', decision: 'escape', class: 'short' }, 'results'),
  ).toEqual(['verdict', 'decision', 'class'])
})
