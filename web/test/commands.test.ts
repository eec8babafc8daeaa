import { expect, test } from 'vitest'
import { allowsShortcut, commandFor, isGuarded, type Key } from '../src/keyboard/commands.ts'

const key = (code: string, more: Partial<Key> = {}): Key => ({
  code,
  key: '',
  shiftKey: false,
  ctrlKey: false,
  altKey: false,
  metaKey: false,
  repeat: false,
  isComposing: false,
  keyCode: 0,
  ...more,
})

test.each([
  ['KeyF', 'false_call'],
  ['KeyD', 'real'],
  ['KeyS', 'inconclusive'],
  ['KeyU', 'undo'],
  ['KeyN', 'note'],
  ['KeyE', 'drawMissed'],
  ['Space', 'flicker'],
  ['KeyX', 'difference'],
  ['KeyB', 'boxes'],
  ['KeyH', 'heatmap'],
  ['Digit0', 'fit'],
  ['KeyZ', 'actualSize'],
  ['KeyL', 'adjustments'],
])('%s runs %s', (code, what) => expect(commandFor(key(code))).toEqual({ type: what }))

test('Shift with F or D decides on the whole part, and does nothing with other letters', () => {
  expect(commandFor(key('KeyF', { shiftKey: true }))).toEqual({ type: 'judged_good' })
  expect(commandFor(key('KeyD', { shiftKey: true }))).toEqual({ type: 'judged_bad' })
  expect(commandFor(key('KeyS', { shiftKey: true }))).toBeUndefined()
})

test('letters go by position: the French W key is KeyZ', () =>
  expect(commandFor(key('KeyZ', { key: 'w' }))).toEqual({ type: 'actualSize' }))

test('a held key repeats navigation, but no decision', () => {
  for (const code of ['KeyF', 'KeyD', 'KeyS', 'KeyU']) {
    expect(commandFor(key(code, { repeat: true }))).toBeUndefined()
  }
  expect(commandFor(key('KeyF', { repeat: true, shiftKey: true }))).toBeUndefined()
  expect(commandFor(key('ArrowDown', { repeat: true }))).toEqual({ type: 'stepItem', by: 1 })
})

test('keys of an input method are no commands', () => {
  expect(commandFor(key('KeyF', { isComposing: true }))).toBeUndefined()
  // Before the first letter, some browsers report only the key code.
  expect(commandFor(key('KeyF', { key: 'Process', keyCode: 229 }))).toBeUndefined()
})

test('browser shortcuts are no commands', () => {
  for (const held of ['ctrlKey', 'altKey', 'metaKey'] as const) {
    expect(commandFor(key('KeyF', { [held]: true }))).toBeUndefined()
  }
})

test('form fields and focused buttons keep their keys', () => {
  expect(allowsShortcut({ tagName: 'INPUT' }, 'KeyF')).toBe(false)
  expect(allowsShortcut({ tagName: 'DIV', isContentEditable: true }, 'KeyF')).toBe(false)
  expect(allowsShortcut({ tagName: 'BUTTON' }, 'Space')).toBe(false)
  expect(allowsShortcut({ tagName: 'BUTTON' }, 'KeyF')).toBe(true)
  expect(allowsShortcut({ tagName: 'BODY' }, 'Space')).toBe(true)
})

test('a digit names a class, which no barcode may do; with Shift it selects a defect', () => {
  const command = commandFor(key('Digit2', { key: '2' }))!
  expect(command).toEqual({ type: 'chooseClass', number: 2 })
  expect(isGuarded(command)).toBe(true)
  expect(commandFor(key('Digit2', { key: '@', shiftKey: true }))).toEqual({
    type: 'selectDefect',
    number: 2,
  })
  expect(commandFor(key('Numpad2', { key: 'ArrowDown' }))).toBeUndefined()
})
