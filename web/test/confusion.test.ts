// When the editor offers to treat two characters as alike.
import { expect, test } from 'vitest'
import { confusedPair } from '../src/console/products/editor/tools/text/confusion.ts'

test.each([
  ['L0T: truk', 'LOT TRVK', '', 'VU'],
  ['A17 U 14:05 33', '{lot} V {time} {digits:2}', '', 'VU'],
  ['U8', 'VB', 'UV', 'B8'],
  ['U 2027', 'V 2029', '', undefined],
  ['LOT 8', 'LOT O', '', undefined],
  ['LOT TRK', 'LOT TRVK', '', undefined],
  ['EXP', 'LOT', '', undefined],
])('%s in place of %s', (read, expected, declared, pair) => {
  expect(confusedPair(read, expected, declared)).toBe(pair)
})
