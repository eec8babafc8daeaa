import { expect, test } from 'vitest'
import { toReviewItem, type ReviewItem } from '../src/state/item.ts'
import {
  acceptArrivals,
  appendPage,
  emptyQueue,
  findNext,
  mergeFirstPage,
  upsert,
  type Queue,
} from '../src/state/queue.ts'
import { result } from './fixtures.ts'

const item = (id: string, second: number) => toReviewItem(result(id, second))
const ids = (list: ReviewItem[]) => list.map((b) => b.id).join('')
const keepAll = () => true
const queueOf = (...items: ReviewItem[]): Queue => ({ ...emptyQueue, items })

test('items are sorted oldest first', () => {
  expect(
    ids(
      mergeFirstPage(emptyQueue, { items: [item('b', 2), item('a', 1)], hasMore: false }, keepAll)
        .items,
    ),
  ).toBe('ab')
})

test('arrivals wait until they are accepted, and are then sorted in', () => {
  const queue = mergeFirstPage(
    queueOf(item('b', 2)),
    { items: [item('a', 1), item('b', 2), item('c', 3)], hasMore: false },
    keepAll,
  )
  expect([ids(queue.items), ids(queue.arrivals)]).toEqual(['b', 'ac'])
  expect([ids(acceptArrivals(queue).items), ids(acceptArrivals(queue).arrivals)]).toEqual([
    'abc',
    '',
  ])
})

test('a reloaded page drops what it lacks, and an empty list accepts arrivals at once', () => {
  expect(
    ids(
      mergeFirstPage(queueOf(item('a', 1)), { items: [item('b', 2)], hasMore: false }, () => false)
        .items,
    ),
  ).toBe('b')
})

test('a later page takes an item out of the arrivals', () => {
  const queue = appendPage(
    { ...queueOf(item('a', 1)), arrivals: [item('b', 2)] },
    { items: [item('a', 1), item('b', 2)], hasMore: false },
  )
  expect([ids(queue.items), ids(queue.arrivals)]).toEqual(['ab', ''])
})

test('a later page brings back a result whose decision was undone unnoticed', () => {
  const undone = toReviewItem(result('b', 2, 1, { revision: '3' }))
  expect(
    appendPage(queueOf(item('a', 1), item('b', 2)), { items: [undone], hasMore: false }).items[1],
  ).toBe(undone)
})

test('upsert replaces an item or inserts it in order', () => {
  expect(ids(upsert(queueOf(item('a', 1), item('b', 2)), item('a', 1)).items)).toBe('ab')
  expect(ids(upsert(queueOf(item('b', 2)), item('a', 1)).items)).toBe('ab')
})

test('findNext wraps around', () => {
  const queue = queueOf(item('a', 1), item('b', 2), item('c', 3))
  expect(findNext(queue, 'a', (b) => b.id !== 'b')?.id).toBe('c')
  expect(findNext(queue, 'c', (b) => b.id !== 'a')?.id).toBe('b')
  expect(findNext(queue, 'c', (b) => b.id === 'c')).toBeUndefined()
})
