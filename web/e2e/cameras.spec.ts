// The live page of `assay cameras run`, at the width of a phone.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { Locator } from '@playwright/test'
import { axeViolations } from './support/audit.ts'
import { recipe, renderBoards } from './support/boards.ts'
import { expect, test as base } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'
import type { Program } from './support/program.ts'
import type { ReviewPage } from './support/review-page.ts'

const phoneWidth = 390
const reference = 'demo-p00'

/** Runs in the page. Returns a blurred copy of a PNG as a JPEG, both in base64. */
async function blurImage({ png, radius }: { png: string; radius: number }): Promise<string> {
  const image = new Image()
  image.src = `data:image/png;base64,${png}`
  await image.decode()

  const canvas = document.createElement('canvas')
  canvas.width = image.width
  canvas.height = image.height
  const context = canvas.getContext('2d')!
  context.drawImage(image, 0, 0) // fills the border, which the blur leaves transparent
  context.filter = `blur(${radius}px)`
  context.drawImage(image, 0, 0)
  return canvas.toDataURL('image/jpeg', 0.95).split(',')[1]
}

class LivePage {
  readonly viewer: Locator
  readonly focus: Locator
  readonly peak: Locator
  private readonly recorded: Locator
  private frames = 0

  constructor(
    readonly agent: Program,
    private readonly node: AssayNode,
    private readonly review: ReviewPage,
  ) {
    const { page } = review
    this.viewer = page.getByRole('application')
    this.focus = review.section('Focus').locator('b').first()
    this.peak = page.getByText('Peak', { exact: true }).locator('+ b')
    this.recorded = page.getByRole('term').filter({ hasText: 'Recorded' }).locator('+ dd')
  }

  /** Has the camera deliver an image with this blur radius, and returns its focus value. */
  async capture(radius: number): Promise<number> {
    const before = await this.focus.innerText()
    const png = readFileSync(this.node.path('recipes', recipe, `${reference}.png`), 'base64')
    const jpeg = await this.review.page.evaluate(blurImage, { png, radius })
    this.frames++
    writeFileSync(this.node.path('top', `SN-${1000 + this.frames}.jpg`), jpeg, 'base64')

    await expect(this.focus).not.toHaveText(before)
    await expect(this.recorded).toHaveText(`${this.frames}`)
    return Number(await this.focus.innerText())
  }
}

const test = base.extend<{ live: LivePage }>({
  live: async ({ node, page, review }, provide) => {
    await node.waitUntilReady()
    mkdirSync(node.path('top'))
    const config = {
      nodes: [node.grpcAddress],
      line: 'line-3',
      station: 'aoi-1',
      listen: '127.0.0.1:0',
      cameras: {
        top: { recipe, reference, budget: '10m', watch: { dir: 'top', poll: '20ms' } },
        side: { watch: { dir: '<b>' } }, // a missing folder, with a name that looks like markup
      },
    }
    writeFileSync(node.path('cameras.yaml'), JSON.stringify(config))
    const agent = node.startClient(['cameras', 'run', '--config', node.path('cameras.yaml')])

    await page.goto(`${(await agent.waitForRecord('page')).page}#top`)
    await expect(page.getByText('No image yet.')).toBeVisible()
    await provide(new LivePage(agent, node, review))
  },
})

test.use({
  nodeSetup: { prepare: (node) => renderBoards(node, 1, '--products=1') },
  viewport: { width: phoneWidth, height: 900 },
  colorScheme: 'dark',
  hasTouch: true,
})

test('the focus value follows the lens, and its peak is held', async ({ live, review }) => {
  const nearlySharp = await live.capture(1.5)
  const sharp = await live.capture(0)
  await review.screenshot('sharp')
  const blurred = await live.capture(4)
  await review.screenshot('blurred')

  expect(blurred).toBeLessThan(nearlySharp)
  expect(nearlySharp).toBeLessThan(sharp)
  expect(Number(await live.peak.innerText())).toBe(sharp)
})

test('a drag sets the region and resets the peak; a tap shows true pixels', async ({
  live,
  review,
}) => {
  const oldPeak = await live.capture(0)
  await live.capture(4)
  await review.drag({ x: 60, y: 100 }, { x: 160, y: 180 })
  await expect.poll(async () => Number(await live.peak.innerText())).toBeLessThan(oldPeak)

  const canvas = live.viewer.locator('canvas')
  const { x, y, width, height } = (await canvas.locator('+ div').boundingBox())!
  const roundedRegion = [x, y, width, height].map((n) => 10 * Math.round(n / 10))
  expect(roundedRegion).toEqual([60, 100, 100, 80])

  await live.viewer.tap()
  await expect(review.button('1:1')).toHaveAttribute('aria-pressed', 'true')
  await expect(canvas).toHaveJSProperty('width', phoneWidth)
  await expect(canvas).toHaveJSProperty('clientWidth', phoneWidth)
})

test('the next image is saved for teaching, and is inspected too', async ({
  live,
  node,
  page,
  review,
}) => {
  await page.getByLabel('Images').fill('1')
  await review.button('Save next').click()
  await expect(page.getByRole('status')).toContainText('0 of 1 saved')
  await live.capture(1)

  await expect(page.getByText(`assayd teach --name ${recipe}`)).toBeVisible()
  expect(readdirSync(node.path('good-images', recipe, 'top'))).toHaveLength(1)
})

test('the live page is accessible and fits a phone', async ({ live, page, review }) => {
  // The page then has all its parts: an image, a verdict and the command to teach.
  await page.getByLabel('Images').fill('1')
  await review.button('Save next').click()
  await expect(page.getByRole('status')).toContainText('0 of 1 saved')
  await live.capture(0)
  await expect(page.getByText('assayd teach')).toBeVisible()

  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    expect(await axeViolations(page), colorScheme).toEqual([])
  }
  await expect(page.locator('html')).toHaveJSProperty('scrollWidth', phoneWidth)
})

test("a camera never shows another's image, and a dead agent is reported", async ({
  live,
  page,
}) => {
  await live.capture(0)
  await page.getByRole('link', { name: 'side' }).click()
  await expect(page.getByRole('alert')).toContainText('<b>')
  await expect(live.viewer.locator('canvas')).toBeHidden()

  await live.agent.stop('SIGKILL')
  await expect(page.getByRole('alert')).toContainText('The agent does not answer')
})
