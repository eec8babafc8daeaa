// A product that needs no model: a lamp that must be bright enough.
import { mkdirSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import type { AssayNode } from './node.ts'

const lampRecipe = `name: lamp
budget: 1m
image: {size: [64, 64]}
regions: [{name: middle, tool: light, box: [16, 16, 48, 48]}]
tools:
  light: {brightness: {min: 120, max: 220}}
`
const greys = { good: 160, bad: 80 }

export type Lamp = keyof typeof greys

/** Gives a node the product lamp, and an empty folder `camera`. */
export async function addLamp(node: AssayNode): Promise<void> {
  for (const folder of ['recipes', 'camera']) mkdirSync(node.path(folder), { recursive: true })
  writeFileSync(node.path('recipes/lamp.yaml'), lampRecipe)
}

/** A bad lamp that is brighter by this much would pass. */
const shades = 40
let drawn = 0

/** A PNG file of a lamp. Consecutive ones differ, so that none counts as the image of a frozen camera. */
export async function drawLamp(page: Page, kind: Lamp): Promise<Buffer<ArrayBuffer>> {
  const draw = ([grey, n]: number[]) => {
    const image = Object.assign(document.createElement('canvas'), { width: 64, height: 64 })
    const pen = image.getContext('2d')!
    pen.fillRect(0, 0, 64, 64) // The node refuses an image with transparent parts.
    pen.fillStyle = `rgb(${grey + n} ${grey + n} ${grey + n})`
    pen.fillRect(8, 8, 48, 48)
    return image.toDataURL().split(',')[1]
  }
  return Buffer.from(await page.evaluate(draw, [greys[kind], drawn++ % shades]), 'base64')
}
