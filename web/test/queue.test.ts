import { expect, test } from 'vitest'
import { toBoard, type Board } from '../src/state/item.ts'
import { accept, append, empty, nextOpen, put, refresh, type Queue } from '../src/state/queue.ts'
import { result } from './fixtures.ts'

const board = (id: string, second: number) => toBoard(result(id, second))
const ids = (list: Board[]) => list.map((b) => b.id).join('')
const all = () => true
const of = (...boards: Board[]): Queue => ({ ...empty, boards })

test('oldest first, whatever the order in which they come', () => {
  expect(
    ids(refresh(empty, { boards: [board('b', 2), board('a', 1)], more: false }, all).boards),
  ).toBe('ab')
})

test('what arrives waits until it is asked for, then lies where its age puts it', () => {
  const q = refresh(
    of(board('b', 2)),
    { boards: [board('a', 1), board('b', 2), board('c', 3)], more: false },
    all,
  )
  expect([ids(q.boards), ids(q.arrived)]).toEqual(['b', 'ac'])
  expect([ids(accept(q).boards), ids(accept(q).arrived)]).toEqual(['abc', ''])
})

test('what the node no longer lists is dropped, and an empty list takes what arrives at once', () => {
  expect(
    ids(refresh(of(board('a', 1)), { boards: [board('b', 2)], more: false }, () => false).boards),
  ).toBe('b')
})

test('a page that brings what has arrived lists it once', () => {
  const q = append(
    { ...of(board('a', 1)), arrived: [board('b', 2)] },
    { boards: [board('a', 1), board('b', 2)], more: false },
  )
  expect([ids(q.boards), ids(q.arrived)]).toEqual(['ab', ''])
})

test('a later page brings back a result whose decision was undone unnoticed', () => {
  const undone = toBoard(result('b', 2, 1, { revision: '3' }))
  expect(
    append(of(board('a', 1), board('b', 2)), { boards: [undone], more: false }).boards[1],
  ).toBe(undone)
})

test('a newer state takes the place of the older', () => {
  expect(ids(put(of(board('a', 1), board('b', 2)), board('a', 1)).boards)).toBe('ab')
  expect(ids(put(of(board('b', 2)), board('a', 1)).boards)).toBe('ab')
})

test('after the last board comes the first that is still open', () => {
  const q = of(board('a', 1), board('b', 2), board('c', 3))
  expect(nextOpen(q, 'a', (b) => b.id !== 'b')?.id).toBe('c')
  expect(nextOpen(q, 'c', (b) => b.id !== 'a')?.id).toBe('b')
  expect(nextOpen(q, 'c', (b) => b.id === 'c')).toBeUndefined()
})
