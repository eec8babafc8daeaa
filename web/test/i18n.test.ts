import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { age, label, texts } from '../src/i18n/en.ts'
import { around, cut, kept, scaleBar, under, whole, zoomed } from '../src/viewer/geometry.ts'

test('both languages say everything', () => {
  expect(Object.keys(texts.zh).sort()).toEqual(Object.keys(texts.en).sort())
  for (const t of [texts.en, texts.zh])
    for (const [key, value] of Object.entries(t)) expect(value, key).not.toBe('')
})

test("a class is called what the recipe calls it, else by the model's label", () => {
  const labels = { en: 'Short circuit', 'zh-CN': '短路' }
  expect([
    label(labels, 'zh', 'short'),
    label(labels, 'en', 'short'),
    label({ en: 'Spur' }, 'zh', 'spur'),
    label(undefined, 'zh', 'spur'),
  ]).toEqual(['短路', 'Short circuit', 'Spur', 'spur'])
})

test('a wait is told in its largest unit', () =>
  expect([0, 59_000, 61_000, 7_300_000, 2e8].map((ms) => age(ms, texts.en))).toEqual([
    '0 s',
    '59 s',
    '1 min',
    '2 h',
    '2 d',
  ]))

test('every field that the page reads is in the .proto files', () => {
  const proto = ['types', 'results', 'parts', 'review', 'recipes', 'members', 'products']
    .map((f) => readFileSync(new URL(`../../proto/assay/v1/${f}.proto`, import.meta.url), 'utf8'))
    .join('')
  const named = new Set(
    [...proto.matchAll(/ (\w+) = \d+;/g)].map((m) =>
      m[1].replace(/_(\w)/g, (_, c: string) => c.toUpperCase()),
    ),
  )
  const wire = readFileSync(new URL('../src/wire.ts', import.meta.url), 'utf8').replace(
    /\/\/.*|\/\*.*?\*\//g,
    '',
  )
  const read = [...wire.matchAll(/(\w+): /g)].map((m) => m[1])
  expect(read.length).toBeGreaterThan(50)
  expect(read.filter((f) => !named.has(f))).toEqual([])
})

test('the point under the cursor stays there while zooming', () => {
  const picture = { width: 1000, height: 1000 },
    pane = { width: 200, height: 200 }
  const before = { x: 500, y: 500, zoom: 2 },
    after = zoomed(before, 3, 150, 60, picture, pane)
  const at = (v: typeof before) => Object.values(under(v, 150, 60, picture, pane))
  expect(after.zoom).toBe(6)
  expect(at(before)).toEqual([525, 480])
  at(after).forEach((v, i) => expect(v).toBeCloseTo(at(before)[i]))
})

test('a defect lies in the middle of the pane, a small picture too, and a crop in the picture', () => {
  const picture = { width: 640, height: 480 },
    pane = { width: 300, height: 300 },
    corner = { x1: 0, y1: 0, x2: 20, y2: 10 }
  expect(whole(picture, pane).zoom).toBeCloseTo(300 / 640)
  expect(around(corner, picture, pane)).toMatchObject({ x: 10, y: 5 })
  expect(kept({ x: 9999, y: 0, zoom: 0.2 }, picture, pane)).toMatchObject({ x: 320, y: 240 })
  expect(cut(corner, picture)).toEqual({ x1: 0, y1: 0, x2: 44, y2: 44 })
})

test('a scale bar has a round length and fits', () =>
  expect(
    [
      [48, 1],
      [48, 5],
      [48, 0.04],
      [10, 1],
    ].map(([px, zoom]) => scaleBar(px, zoom)),
  ).toEqual([
    { mm: 2, width: 96 },
    { mm: 0.5, width: 120 },
    { mm: 50, width: 96 },
    { mm: 10, width: 100 },
  ]))
