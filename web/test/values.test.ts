import { expect, test } from 'vitest'
import { formatValues } from '../src/details/values.ts'
import { textsFor } from '../src/i18n/index.ts'
import type { ToolValue } from '../src/wire.gen.ts'

const t = textsFor('en')
const value = (fields: Partial<ToolValue>) => ({ name: 'gap', unit: '', text: '', ...fields })

test('zero is a number and a limit', () => {
  expect(formatValues([value({ number: 0, unit: 'mm', min: -1, max: 0 })], t)).toBe(
    '0 mm (limits -1 to 0)',
  )
  expect(formatValues([value({ number: 2, min: 0 })], t)).toBe('2 (minimum 0)')
})

test('several values have their names', () => {
  const values = [value({ number: 2, max: 3 }), value({ name: 'date', text: '0612' })]
  expect(formatValues(values, t)).toBe('gap 2 (maximum 3), date 0612')
})
