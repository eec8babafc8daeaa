import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { badPartsNeeded, upperLimit } from '../src/console/teach/confidence.ts'

const cases: { missed: number; parts: number; limit: string; needed: number }[] = JSON.parse(
  readFileSync('../internal/teach/eval/testdata/limits.json', 'utf8'),
)

test.each(cases)('$missed of $parts could be $limit, as on the command line', (c) => {
  expect(upperLimit(c.missed, c.parts).join(' in ')).toBe(c.limit)
  expect(badPartsNeeded(c.missed)).toBe(c.needed)
})
