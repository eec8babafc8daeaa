import { expect, test } from 'vitest'
import { mean, merge, present, secondsToAsk, toBins } from '../src/console/system/history.ts'
import type { NodeActivity } from '../src/wire.gen.ts'

/** The answer of a node whose clock is a day ahead. Its last interval ends at `now`. */
function answer(name: string, now: number, frames: number[]): NodeActivity {
  const time = (seconds: number) => new Date(1000 * (86_400 + seconds)).toISOString()
  const intervals = frames.map((n, i) => ({
    end: time(now - frames.length + 1 + i),
    seconds: 1,
    frames: n,
    productionFrames: n,
    waitSeconds: 0,
    batches: n,
    samples: n,
    busySeconds: {},
    forwarded: {},
    kept: 0,
    lines: [],
  }))
  return { name, now: time(now), intervals, error: '' }
}

const first = merge(new Map(), [answer('a', 100, [5, 5]), answer('b', 100, [5, 5])], 600, 100)

test('three seconds after a node has died, the present shows only the new load', () => {
  const histories = merge(first, [answer('a', 103, [5, 5, 10, 10, 10])], 5, 103)
  const [a, b] = histories.values()
  expect(a.intervals.map(({ at }) => at)).toEqual([99, 100, 101, 102, 103])
  expect(mean(present(a), (it) => [it.frames, it.seconds])).toBe(10)
  expect(present(b)).toEqual([])
  expect(toBins(b.intervals, 5, 103).map((bin) => bin.length)).toEqual([2, 1, 0, 0, 0])
  expect([...merge(histories, [], 5, 701).keys()]).toEqual(['a'])
})

test('polls stay short while a node is silent, and one poll then fills the gap', () => {
  const silent = { name: 'b', now: null, intervals: [], error: 'timeout' }
  let histories = merge(first, [answer('a', 200, [5]), silent], 104, 200)
  expect(secondsToAsk(histories, 201)).toBe(5)
  histories = merge(histories, [answer('a', 201, [5]), answer('b', 201, [5])], 5, 201)
  expect(secondsToAsk(histories, 202)).toBe(106)
  histories = merge(histories, [answer('a', 202, [5]), answer('b', 202, [5])], 106, 202)
  expect(secondsToAsk(histories, 203)).toBe(5)
})
