import { expect, test } from 'vitest'
import { parseRoute } from '../src/app/route.ts'
import { progressOf, proposeThreshold } from '../src/console/start/progress.ts'
import type { Recipe, Station } from '../src/wire.gen.ts'

const recipe = (name: string, rejectAt = 2) =>
  ({ ref: { name }, classes: { '*': { reviewAt: 0.5, rejectAt } } }) as unknown as Recipe

const station = (mode: string, cameras: number, product = '') =>
  ({
    line: 'L',
    station: 'S',
    mode: `STATION_MODE_${mode}`,
    cameras: Array.from({ length: cameras }, () => ({ recipe: '' })),
    job: { recipe: product },
  }) as Station

const lid = [recipe('lid')]

test.each<[string, string, Station[], Recipe[], string]>([
  ['an empty node', '', [], [], 'images'],
  ['a station without a camera', '', [station('SETUP', 0)], [], 'images'],
  ['a station with a camera', '', [station('SETUP', 1)], [], 'teach'],
  ['the sample is not its product', '', [station('SETUP', 1)], [recipe('sample-cover')], 'teach'],
  ['a taught product', '', [station('SETUP', 1, 'lid')], lid, 'try'],
  ['a product from files', '', [], lid, 'try'],
  ['its station lacks a camera', '', [station('SETUP', 0)], [recipe('lid', 0.6)], 'images'],
  ['a product that rejects', '', [station('SETUP', 1, 'lid')], [recipe('lid', 0.6)], 'live'],
  ['a running plant begins anew', '', [station('PRODUCTION', 1, 'lid')], lid, 'images'],
  ['a station that went live', 'line=L&station=S', [station('PRODUCTION', 1, 'lid')], lid, 'live'],
  ['the sample', 'source=sample', [station('SETUP', 1, 'lid')], lid, 'teach'],
  ['the sample again', 'source=sample', [], [recipe('sample-cover')], 'try'],
])('the guide resumes: %s', (_, query, stations, recipes, step) => {
  const progress = progressOf(parseRoute(`#start?${query}`).params, stations, recipes)
  expect(progress.next).toBe(step)

  const afterReload = progressOf(parseRoute(progress.link(progress.next)).params, stations, recipes)
  expect(afterReload.done).toEqual(progress.done)
})

test('the proposed threshold rejects the bad part, and is never below the review threshold', () => {
  expect([0.5, 0.509, 0.611, 0.9].map((score) => proposeThreshold(0.5, score))).toEqual([
    0.5, 0.5, 0.55, 0.7,
  ])
})
