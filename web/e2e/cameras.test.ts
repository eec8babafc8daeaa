// The live page of `assay cameras run`, at a phone's width. CAMERA_SCREENSHOTS=DIR writes those of docs/cameras.md.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AxeBuilder } from '@axe-core/playwright'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { newPage, patience, startDemo, type Demo } from './demo.ts'

let demo: Demo
let agent: ChildProcess
let page: Page
let board: string
let parts = 0
const errors: Error[] = []

const until = <T>(value: () => T) => expect.poll(value, { timeout: patience })
const figure = async (id: string) => Number(await page.textContent(id))

/** Has the camera write an image that is out of focus by so many pixels, and returns the page's focus figure. */
async function shoot(blur: number): Promise<number> {
  const before = await figure('#focus')
  const url = await page.evaluate(
    async ({ board, blur }) => {
      const image = Object.assign(new Image(), { src: `data:image/png;base64,${board}` })
      await image.decode()
      const canvas = Object.assign(document.createElement('canvas'), {
        width: image.width,
        height: image.height,
      })
      const context = canvas.getContext('2d')!
      context.drawImage(image, 0, 0)
      context.filter = `blur(${blur}px)`
      context.drawImage(image, 0, 0)
      return canvas.toDataURL('image/jpeg', 0.95)
    },
    { board, blur },
  )
  writeFileSync(join(demo.dir, 'top', `SN-${1000 + ++parts}.jpg`), url.split(',')[1], 'base64')
  await until(() => figure('#focus')).not.toBe(before)
  await until(() => figure('#recorded')).toBe(parts)
  return figure('#focus')
}

async function screenshot(name: string) {
  if (process.env.CAMERA_SCREENSHOTS)
    await page.screenshot({ path: join(process.env.CAMERA_SCREENSHOTS, `${name}.png`) })
}

beforeAll(async () => {
  demo = await startDemo(6)
  const recipes = join(demo.dir, 'recipes')
  const template = readdirSync(recipes, { recursive: true, encoding: 'utf8' }).find((name) =>
    name.endsWith('demo-p00.png'),
  )!
  board = readFileSync(join(recipes, template), 'base64')
  mkdirSync(join(demo.dir, 'top'))
  writeFileSync(
    join(demo.dir, 'cameras.yaml'),
    JSON.stringify({
      nodes: [demo.grpc],
      line: 'line-3',
      station: 'aoi-1',
      listen: '127.0.0.1:0',
      cameras: {
        top: {
          recipe: 'demo-board',
          reference: 'demo-p00',
          budget: '10m',
          watch: { dir: 'top', poll: '20ms' },
        },
        side: { watch: { dir: '<b>' } },
      },
    }),
  )
  agent = spawn('../bin/assay', ['cameras', 'run', '-c', join(demo.dir, 'cameras.yaml')], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const [line] = await once(agent.stdout!, 'data')
  page = await newPage(demo, '', {
    viewport: { width: 390, height: 900 },
    colorScheme: 'dark',
    hasTouch: true,
  })
  page.on('pageerror', (error) => errors.push(error))
  await page.goto(/http\S+/.exec(`${line}`)![0])
})

afterAll(async () => {
  agent?.kill('SIGKILL')
  await demo?.end()
})

test('the focus figure follows the lens and its peak is held', async () => {
  const near = await shoot(1.5)
  const sharp = await shoot(0)
  await screenshot('sharp')
  const blurred = await shoot(4)
  await screenshot('blurred')
  expect(blurred).toBeLessThan(near)
  expect(near).toBeLessThan(sharp)
  expect(await figure('#peak')).toBe(sharp)
})

test('a drag sets the region and resets the peak; a tap shows true pixels', async () => {
  const peak = await figure('#peak')
  await page.mouse.move(60, 100)
  await page.mouse.down()
  await page.mouse.move(160, 180)
  await page.mouse.up()
  await until(() => figure('#peak')).toBeLessThan(peak)
  const box = (await page.locator('#region').boundingBox())!
  expect([box.x, box.y, box.width, box.height].map((n) => Math.round(n / 10))).toEqual([
    6, 10, 10, 8,
  ])
  await page.tap('#sheet')
  await page.waitForSelector('.zoomed')
  expect(await page.$eval('canvas', (c) => [c.width, c.clientWidth])).toEqual([390, 390])
})

test('the next image is saved for teaching, and is inspected too', async () => {
  await page.getByLabel('Images').fill('1')
  await page.getByText('Save next').click()
  await page.getByText('0 of 1 saved').waitFor()
  await shoot(1)
  await page.getByText('assayd teach --name demo-board').waitFor()
  expect(readdirSync(join(demo.dir, 'good-images/demo-board/top'))).toHaveLength(1)
})

test('it is accessible and fits a phone', async () => {
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    const { violations } = await new AxeBuilder({ page }).setLegacyMode(true).analyze()
    expect(violations.flatMap((v) => v.nodes.map((n) => `${v.id}: ${n.target}`))).toEqual([])
  }
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390)
})

test("a camera never shows another's image, and a dead agent is named", async () => {
  await page.getByRole('link', { name: 'side' }).click()
  await until(() => page.textContent('#problems')).toContain('<b>')
  expect(await page.isVisible('canvas')).toBe(false)
  agent.kill('SIGKILL')
  await page.getByText('The agent does not answer').waitFor()
  expect(errors).toEqual([])
})
