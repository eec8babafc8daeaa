import { expect, test } from 'vitest'
import { overlap, placeLabels, type Label } from '../src/viewer/labels.ts'

const pane = { width: 800, height: 600 }
const label = (x: number, y: number, side = 14, kind: Label['kind'] = 'defect'): Label => ({
  kind,
  subject: { x, y, width: side, height: side },
  width: 120,
  height: 16,
})

test.each([
  ['along an edge', [label(270, 200), label(255, 222), label(243, 252), label(280, 180)]],
  ['in the corners', [label(0, 0), label(786, 0), label(0, 586), label(786, 586)]],
  ['on one spot', [label(400, 300), label(400, 300), label(400, 300)]],
])('the labels of defects %s are in view, and cover nothing', (_, labels) => {
  const places = placeLabels(labels, pane).map((it) => it!)
  const all = [...places, ...labels.map(({ subject }) => subject)]
  for (const place of places) {
    expect(all.filter((it) => overlap(it, place))).toEqual([place])
    const { x, y, width, height } = place
    const margins = [x, y, pane.width - x - width, pane.height - y - height]
    expect(Math.min(...margins)).toBeGreaterThanOrEqual(0)
  }
})

test('the name of a check gives way to a defect and to an obstacle', () => {
  const name = label(300, 300, 100, 'name')
  const [usual] = placeLabels([name], pane)
  const defect = label(usual!.x + 50, usual!.y)
  expect(overlap(placeLabels([name, defect], pane)[0]!, defect.subject)).toBe(false)
  expect(overlap(placeLabels([name], pane, [usual!])[0]!, usual!)).toBe(false)
})

test('in a crowd, the selected defect keeps its label', () => {
  const crowd = Array.from({ length: 300 }, () => label(400, 300))
  const places = placeLabels([...crowd, label(400, 300, 14, 'selectedDefect')], pane)
  expect(places[20]).toBeUndefined()
  expect(places.at(-1)).toBeDefined()
})

test('a defect that fills the pane has a label, and a defect out of view has none', () => {
  const places = placeLabels([label(-50, -50, 1000), label(900, 300)], pane)
  expect(places.map(Boolean)).toEqual([true, false])
})

test('the labels of one wide box are stacked', () => {
  const faults = Array.from({ length: 5 }, () => ({ ...label(0, 0, 800), width: 500 }))
  expect(placeLabels(faults, pane)).not.toContain(undefined)
})
