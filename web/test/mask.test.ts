import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { maskToPath } from '../src/viewer/mask.ts'
import type { Mask } from '../src/wire.gen.ts'

const cases = JSON.parse(
  readFileSync(new URL('../../inspection/testdata/masks.json', import.meta.url), 'utf8'),
) as { name: string; width: number; height: number; counts: string; rows: string[] }[]

test.each(cases)(
  'a mask is drawn as pycocotools reads it: $name',
  ({ width, height, counts, rows }) => {
    const mask: Mask = { width, height, counts }
    const drawn = Array.from({ length: height }, () => Array.from({ length: width }, () => '.'))
    // Each stroke that a row crosses turns the rest of it on or off.
    for (const [, x, from, to] of maskToPath(mask).matchAll(/M(\d+) (\d+)V(\d+)/g)) {
      for (const row of drawn.slice(Number(from), Number(to))) {
        for (let i = Number(x); i < width; i++) row[i] = row[i] === '#' ? '.' : '#'
      }
    }
    expect(drawn.map((r) => r.join(''))).toEqual(rows)
  },
)
