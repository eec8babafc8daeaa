import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ScanFilter } from '../src/keyboard/scanner.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

test.each([
  ['a key', 'f', 0, ['f']],
  ['a quick hand', 'fdxf', 250, ['f', 'd', 'x', 'f']],
  ['a quick hand that only looks', 'x+++', 120, ['x', '+', '+', '+']],
  ['a worn key', 'ff', 15, ['f']],
  ['a finger on two keys', 'fd', 15, ['ignored']],
  ['a reader', 'PCF-2231-F\n', 2, ['scan PCF-2231-F']],
  ['a code of keys that all decide', 'FFDFFD\n', 4, ['scan FFDFFD']],
  ['a code of one character', 'F\n', 4, ['scan F']],
  ['a reader that ends with CR LF', 'F1\n\n', 4, ['scan F1']],
  ['a reader without Enter', 'F1xF', 30, ['scan F1xF']],
  ['a slow reader', 'FD1F\n', 150, ['scan FD1F']],
  ['a slow reader without Enter', 'FD1F', 150, ['ignored']],
  ['a serial that is typed', 'PCF-F\n', 400, ['scan PCF-F']],
  ['a digit', '1', 0, ['1']],
  ['a worn digit', '11', 15, ['1']],
  ['digits that decide', '121', 800, ['1', '2', '1']],
  ['a number that is typed', '1324', 300, ['scan 1324']],
  ['a number that is typed slowly', '1124\n', 650, ['scan 1124']],
  ['a number of equal digits', '111', 300, ['scan 111']],
  ['two digits', '12', 300, ['ignored']],
  ['Enter by hand', 'f\n', 400, ['f', 'Enter']],
])('%s', (_, keys, gap, want) => {
  for (const busy of [false, true]) {
    // a busy page gets all events at once, before any timer
    const got: string[] = []
    const filter = new ScanFilter({
      onScan: (code) => got.push(`scan ${code}`),
      onIgnored: () => got.push('ignored'),
    })
    for (const [i, character] of [...keys].entries()) {
      const action = /[PC]/.test(character) ? undefined : () => got.push(character)
      if (character !== '\n') {
        const mayBeginSerial = /\d/.test(character)
        const guarded = mayBeginSerial || /[fd]/i.test(character)
        filter.press({ character, at: i * gap, action, guarded, mayBeginSerial })
      } else if (!filter.terminate(i * gap)) got.push('Enter')
      if (!busy) vi.advanceTimersByTime(gap)
    }
    vi.runAllTimers()
    expect(got).toEqual(want)
  }
})
