// Coloured caps on a dark belt, for classifiers.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Page } from '@playwright/test'
import type { GetTestSetResponse } from '../../src/wire.gen.ts'
import type { AssayNode } from './node.ts'

export const colours = {
  Blue: '#4f82e9',
  Red: '#ef5a50',
  Yellow: '#e8d040',
  White: '#e6e8ec',
  Green: '#3fbe5f',
}
export type Colour = keyof typeof colours

/** Runs in the page, and draws a row of caps. Each cap has a square of 160 px, which is empty if it has no colour. */
function drawCaps({ fills, n }: { fills: (string | null)[]; n: number }): string {
  const size = { width: 160 * fills.length, height: 160 }
  const canvas = Object.assign(document.createElement('canvas'), size)
  const context = canvas.getContext('2d')!
  context.fillStyle = '#23272d'
  context.fillRect(0, 0, size.width, size.height)
  for (const [i, colour] of fills.entries()) {
    if (!colour) continue
    const x = 160 * i + 80 + 4 * Math.sin(2.3 * n)
    const y = 80 + 4 * Math.sin(3.7 * n)
    for (const [radius, fill] of [
      [50, colour],
      [32, '#fff3'],
    ] as const) {
      context.fillStyle = fill
      context.beginPath()
      context.arc(x, y, radius, 0, 7)
      context.fill()
    }
  }
  return canvas.toDataURL().split(',')[1]
}

/** Writes an image of a row of caps, and returns its path. `n` varies their places. */
export async function renderCaps(page: Page, file: string, row: (Colour | null)[], n = 0) {
  mkdirSync(dirname(file), { recursive: true })
  const fills = row.map((it) => it && colours[it])
  writeFileSync(file, await page.evaluate(drawCaps, { fills, n }), 'base64')
  return file
}

/** Writes six examples of each class into the node's folder `caps`, with one folder for each class. */
export async function renderExamples(node: AssayNode, page: Page, classes: Record<string, Colour>) {
  for (const [name, colour] of Object.entries(classes)) {
    for (let n = 0; n < 6; n++) {
      await renderCaps(page, node.path('caps', name, `${name}-${n}.png`), [colour], n)
    }
  }
}

/** Teaches the product "caps", whose images show one cap. Its classes are Blue (1), Red (2), White (3) and Yellow (4). */
export async function teachCaps(node: AssayNode, page: Page): Promise<void> {
  await renderExamples(node, page, { Blue: 'Blue', Red: 'Red', White: 'White', Yellow: 'Yellow' })
  const flags = ['--name=caps', '--classes', '--pass=Blue,Red,White', '--release', '--reason=test']
  await node.cli(['teach', ...flags, node.path('caps')])
  await node.waitUntilReady()
}

const looseCaps = `name: loose
budget: 10m
image: {size: [640, 160]}
reference: {folder: belt}
tools:
  find: {count: {find_only: true, object: bright, min_contrast: 25, min_area_px: 1000}}
  kind:
    model: caps
    sort:
      - {name: Blue, number: 1, pass: true}
      - {name: Red, number: 2, pass: true}
      - {name: White, number: 3, pass: true}
      - {name: Yellow, number: 4}
regions:
  - {name: belt, tool: find, box: [0, 0, 640, 160]}
  - {name: cap, tool: kind, each: {of: belt, max: 8, size_px: [160, 160]}}
`

/** Releases the product "loose", which sorts each of up to four caps. Like a product from the editor, it has a template. */
export async function teachLooseCaps(node: AssayNode, page: Page): Promise<void> {
  const classes: Colour[] = ['Blue', 'Red', 'White', 'Yellow']
  for (let n = 0; n < 6; n++) await renderCaps(page, node.path(`rows/good/${n}.png`), classes, n)
  await renderCaps(page, node.path('belt/part.png'), ['Blue', null, 'Red', 'White'])
  writeFileSync(node.path('loose.yaml'), looseCaps)
  await node.cli(['collection', 'add', 'loose', 'rows', '--use=teaching'])
  const { items } = await node.get<GetTestSetResponse>('v1/testsets/loose')
  const objectClasses = classes.map((_, i) => ({
    region: 'cap',
    box: { x1: 160 * i + 30, y1: 30, x2: 160 * i + 130, y2: 130 },
    number: i + 1,
  }))
  for (const { id } of items) {
    const update = { items: [id], yaml: looseCaps, objectClasses, by: 'test' }
    await node.post('v1/testsets/loose/items/update', update)
  }
  await node.cli(['teach', '--recipe=loose.yaml', '--release', '--reason=test'])
  await node.waitUntilReady()
}
