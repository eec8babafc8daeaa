import { expect, test } from 'vitest'
import { formatValues } from '../src/details/values.ts'
import type { ToolValue } from '../src/wire.gen.ts'

const value = (fields: Partial<ToolValue>) => ({ name: 'gap', unit: '', text: '', ...fields })

test('zero is a number and a limit', () => {
  expect(formatValues([value({ number: 0, unit: 'mm', min: -1, max: 0 })])).toBe('0 mm (-1 … 0)')
  expect(formatValues([value({ number: 2, min: 0 })])).toBe('2 (≥ 0)')
})

test('several values have their names', () => {
  const values = [value({ number: 2, max: 3 }), value({ name: 'date', text: '0612' })]
  expect(formatValues(values)).toBe('gap 2 (≤ 3), date 0612')
})
