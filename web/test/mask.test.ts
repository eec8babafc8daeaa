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
    for (const [, x, y, h] of maskToPath(mask).matchAll(/M(\d+) (\d+)h1v(\d+)h-1z/g)) {
      for (let i = 0; i < Number(h); i++) drawn[Number(y) + i][Number(x)] = '#'
    }
    expect(drawn.map((r) => r.join(''))).toEqual(rows)
  },
)
