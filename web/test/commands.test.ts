import { expect, test } from 'vitest'
import { command, isOurs, type Key } from '../src/keyboard/commands.ts'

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
  ['KeyE', 'escape'],
  ['Space', 'reference'],
  ['KeyX', 'difference'],
  ['KeyB', 'boxes'],
  ['KeyH', 'heatmap'],
  ['Digit0', 'whole'],
  ['KeyZ', 'pixels'],
  ['KeyL', 'light'],
])('%s asks for %s', (code, what) => expect(command(key(code))).toEqual({ do: what }))

test('with Shift F and D speak of the whole board, and no other letter speaks', () => {
  expect(command(key('KeyF', { shiftKey: true }))).toEqual({ do: 'judged_good' })
  expect(command(key('KeyD', { shiftKey: true }))).toEqual({ do: 'judged_bad' })
  expect(command(key('KeyS', { shiftKey: true }))).toBeUndefined()
})

test('letters go by place: the key that writes w on a French keyboard lies where Z lies elsewhere', () =>
  expect(command(key('KeyZ', { key: 'w' }))).toEqual({ do: 'pixels' }))

test('a key that is held decides nothing, and may move on', () => {
  for (const code of ['KeyF', 'KeyD', 'KeyS', 'KeyU'])
    expect(command(key(code, { repeat: true }))).toBeUndefined()
  expect(command(key('KeyF', { repeat: true, shiftKey: true }))).toBeUndefined()
  expect(command(key('ArrowDown', { repeat: true }))).toEqual({ do: 'board', by: 1 })
})

test('what an input method composes is none of ours', () => {
  expect(command(key('KeyF', { isComposing: true }))).toBeUndefined()
  expect(command(key('KeyF', { key: 'Process', keyCode: 229 }))).toBeUndefined() // some browsers say only this before the first letter
})

test("the browser's own shortcuts stay its own", () => {
  for (const held of ['ctrlKey', 'altKey', 'metaKey'] as const)
    expect(command(key('KeyF', { [held]: true }))).toBeUndefined()
})

test('keys are dead in inputs, and press the button that has the focus', () => {
  expect(isOurs({ tagName: 'INPUT' }, 'KeyF')).toBe(false)
  expect(isOurs({ tagName: 'DIV', isContentEditable: true }, 'KeyF')).toBe(false)
  expect(isOurs({ tagName: 'BUTTON' }, 'Space')).toBe(false)
  expect(isOurs({ tagName: 'BUTTON' }, 'KeyF')).toBe(true)
  expect(isOurs({ tagName: 'BODY' }, 'Space')).toBe(true)
})
