// A newcomer turns a video of a belt into a released product. See docs/how-to/belt.md and docs/tutorials/belt.md.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from '@playwright/test'
import { audit } from './support/audit.ts'
import { startAgent } from './support/cameras.ts'
import { long } from './support/collection.ts'
import { dataDir, fullSize } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseCheck, Journey } from './support/journey.ts'
import type { ReviewPage } from './support/review-page.ts'
import { submit } from './support/teaching.ts'

const desktop = { width: 1366, height: 800 }
test.use({
  operator: '',
  viewport: desktop,
  nodeSetup: { cameras: true, settings: { 'recipes.dir': '' } },
})

/** Left, top, right and bottom in px of the video's frames. */
type Corners = number[]

const stage = (page: Page) => page.getByRole('application', { name: /^Image to mark/ })

/** The frame that is being marked, once it has arrived. */
const picture = (page: Page) => page.locator('.belt-stage:not([inert]) canvas')

/** Where a pixel of the frame is on the screen, while the stage shows `view`. */
async function at(page: Page, [left, top, right]: Corners, x: number, y: number) {
  const shown = (await stage(page).boundingBox())!
  const scale = shown.width / (right - left)
  return { x: shown.x + (x - left) * scale, y: shown.y + (y - top) * scale }
}

async function drag(review: ReviewPage, view: Corners, [x1, y1, x2, y2]: Corners) {
  await review.drag(await at(review.page, view, x1, y1), await at(review.page, view, x2, y2))
}

const isWhole = (box: Corners, view: Corners) =>
  box[0] > view[0] && box[1] > view[1] && box[2] < view[2] - 1 && box[3] < view[3] - 1

/** Drags around the first whole part and around each cut part, and clicks the others. */
async function mark(review: ReviewPage, view: Corners, parts: Corners[]) {
  const { page } = review
  await expect(picture(page)).toBeVisible(long)
  const [first, ...others] = parts.filter((it) => isWhole(it, view))
  await drag(review, view, first)
  for (const [x1, y1, x2, y2] of others) {
    const { x, y } = await at(page, view, (x1 + x2) / 2, (y1 + y2) / 2)
    await page.mouse.click(x, y)
  }
  for (const [x1, y1, x2, y2] of parts.filter((it) => !isWhole(it, view))) {
    // A drag must begin inside the picture.
    const inside = [Math.max(x1, view[0] + 1), Math.max(y1, view[1] + 1), x2, y2]
    await drag(review, view, inside)
  }
  await expect(stage(page).locator('[data-box]')).toHaveCount(parts.length)
}

async function auditBothSizes(review: ReviewPage, view: string) {
  await audit(review, view)
  await review.page.setViewportSize({ width: 820, height: 1100 })
  await audit(review, `${view}-tablet`)
  await review.page.setViewportSize(desktop)
}

async function teachSurface(review: ReviewPage) {
  await chooseCheck(review.page, /^Surface/)
  await review.button('Teach').click(long)
  await expect(review.button('Create product')).toBeEnabled(long)
}

const biscuitFrame = [0, 0, 480, 270]

/** The boxes of the rendered biscuits in the two frames that the page proposes. */
function biscuitsOf(labelFile: string): Corners[][] {
  const { images, annotations } = JSON.parse(readFileSync(labelFile, 'utf8')) as {
    images: { id: number }[]
    annotations: { image_id: number; bbox: number[] }[]
  }
  return images.map(({ id }) =>
    annotations
      .filter((it) => it.image_id === id)
      .map(({ bbox: [x, y, width, height] }) => [x, y, x + width, y + height]),
  )
}

test('a belt is released within 30 clicks and drags of an empty node', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  await node.cli(['render', '--belt', 'belt'])
  const [first, second] = biscuitsOf(node.path('belt/labels.json'))
  const job = await Journey.start(page, node.url)
  const look = (view: string) => job.uncounted(() => auditBothSizes(review, view))

  await page.getByRole('textbox', { name: 'Product name' }).fill('biscuit')
  await page.getByRole('link', { name: 'From a video of a belt' }).click()
  const video = page.getByLabel('Video of the belt')
  await job.uncounted(async () => {
    await video.setInputFiles(node.path('belt/labels.json'))
    await expect(page.getByRole('main').getByRole('alert')).toContainText('no video')
    await review.screenshot('biscuits-video')
  })
  await video.setInputFiles(node.path('belt/good.mjpeg'))
  await mark(review, biscuitFrame, first)
  await job.uncounted(async () => {
    await page.reload()
    await expect(review.button(`Image 1: ${first.length} parts`)).toBeVisible()
  })
  await look('biscuits-mark')
  await review.button('Next image').click()
  await mark(review, biscuitFrame, second)
  await review.button('Follow the parts').click()

  await expect(page.getByText('The whole video gives records for 24 parts.')).toBeVisible(long)
  await expect(page.getByLabel('The parts move')).toHaveValue('right')
  await expect(page.getByTestId('count')).toHaveText(/Count: [1-9]/)
  await job.uncounted(() => page.getByRole('slider').press('End'))
  await expect(page.getByTestId('count')).toHaveText('Count: 24')
  await look('biscuits-count')
  await review.button('See the parts').click()

  await review.button('24: good').click(long)
  await review.button('24: bad').click()
  await look('biscuits-parts')
  const collection = await fetch(`${node.url}v1/testsets/biscuit`)
  expect((await collection.json()).items ?? [], 'nothing is good before a person says so').toEqual(
    [],
  )
  await review.button('Confirm 23 good parts').click()
  await teachSurface(review)
  await submit(review, 'Create product')
  await job.endJob('belt', 30)

  await node.stream([], { recipe: 'biscuit', video: 'belt/mixed.mjpeg' })
  const results = await node.results()
  expect(results).toHaveLength(20)
  const called = results.filter((it) => it.effective?.verdict !== 'VERDICT_PASS')
  expect(called.length, 'four biscuits are burnt').toBeGreaterThanOrEqual(4)
  await page.goto(`${node.url}#results?id=${called[0].id}`)
  await expect(page.getByTestId('belt-part')).toBeVisible()
  await review.screenshot('biscuits-result')
})

/** Finds the biscuits in the frame that is being marked. They are redder than the belt, and lie in two lanes. */
async function shownBiscuits(page: Page): Promise<Corners[]> {
  await expect(picture(page)).toBeVisible(long)
  return picture(page).evaluate((canvas: HTMLCanvasElement) => {
    const copy = new OffscreenCanvas(480, 270).getContext('2d')!
    copy.drawImage(canvas, 0, 0, 480, 270)
    const { data } = copy.getImageData(0, 0, 480, 270)
    const found: number[][] = []
    for (const top of [0, 135]) {
      let box: number[] | undefined
      for (let x = 0; x < 480; x++) {
        const lane = Array.from({ length: 135 }, (_, i) => top + i)
        const ys = lane.filter((y) => data[4 * (480 * y + x)] > 140)
        if (ys.length === 0) box = undefined
        else if (!box) found.push((box = [x, ys[0], x, ys[0]]))
        else box.splice(1, 3, Math.min(box[1], ys[0]), x, Math.max(box[3], ys.at(-1)!))
      }
    }
    return found.filter(([left, , right]) => right - left > 12)
  })
}

async function followShownBiscuits(review: ReviewPage) {
  for (const name of [/^Image 1:/, /^Image 2:/]) {
    await review.button(name).click(long)
    const parts = await shownBiscuits(review.page)
    // The belt is empty for a moment when a video starts again.
    if (parts.some((it) => isWhole(it, biscuitFrame))) await mark(review, biscuitFrame, parts)
  }
  await review.button('Follow the parts').click()
}

test('the editor gets the belt, and the windows with their labels and boxes', async ({
  node,
  page,
  review,
}) => {
  test.skip(!fullSize, 'it teaches a second belt')
  test.slow()
  await node.cli(['render', '--belt', 'belt'])
  await Journey.start(page, node.url)
  await page.getByRole('link', { name: 'From a video of a belt' }).click()
  await page.getByLabel('Video of the belt').setInputFiles(node.path('belt/mixed.mjpeg'))
  await followShownBiscuits(review)
  await page.getByLabel('Highest speed').fill('300', long)
  await review.button('Try these settings').click()
  await review.button('See the parts').click(long)
  for (const n of [5, 10, 15, 20]) await review.button(new RegExp(`^${n}: good`)).click(long)
  await review.button('Confirm 16 good parts').click()
  await chooseCheck(page, /^Count by contrast/)

  const items = async () => {
    const response = await fetch(`${node.url}v1/testsets/mixed`)
    return ((await response.json()).items ?? []) as { id: string; kind: string }[]
  }
  await expect.poll(async () => (await items()).length).toBe(20)
  const bad = (await items()).filter((it) => it.kind === 'TEST_KIND_DEFECT')
  expect(bad).toHaveLength(4)
  const file = await fetch(`${node.url}v1/testsets/mixed/items/${bad[0].id}/image`)
  expect(await file.text()).toContain('assay-window')
  await review.screenshot('biscuits-editor')
  await review.button('Create product').click()
  // A count does not look for spots, so the gate has judged the windows by their labels.
  await expect(page.getByText('It would pass 4 images with the label Bad')).toBeVisible(long)
  const [, draft] = /draft=(\w+)/.exec(page.url())!
  await node.cli(['recipes', 'release', draft, '--override', '--reason=only counted'])
  await page.goto(`${node.url}#products/mixed/run`)
  await expect(page.getByText('This product has a belt')).toBeVisible()
  await expect(review.button('Use a folder')).toBeHidden()
  await review.screenshot('biscuits-sources')
  expect((await node.get<{ yaml: string }>('v1/recipes/mixed/revisions/1')).yaml).toContain(
    'max_speed_px: 300',
  )
  const play = async (line: string, status = 0) => {
    await node.stream([], { recipe: 'mixed', video: 'belt/good.mjpeg', line }, status)
    return (await node.results(`line=${line}`)).slice(0, 24)
  }
  const passes = async (line: string) =>
    (await play(line)).filter((it) => it.effective?.verdict === 'VERDICT_PASS')
  expect(await passes('samples')).toHaveLength(24)

  // The count's grey level is from a file, so a real line needs a known part, which is a window here.
  const [unconfirmed] = await play('line-1', 3)
  await node.waitForImages()
  await node.cli(['stations', 'confirm', unconfirmed.id])
  expect(await passes('line-1')).toHaveLength(24)
})

test('a belt is taught from a recording, and its camera then sends one record for each part', async ({
  node,
  page,
  review,
}) => {
  test.skip(!fullSize, 'the recording takes 20 seconds')
  test.slow()
  await node.cli(['render', '--belt', 'belt'])
  const station = { line: 'line-1', station: 'oven' }
  const cameras = {
    top: { video: { path: 'belt/good.mjpeg', rate: 25, loop: true }, simulated: false },
  }
  const config = { ...station, nodes: [node.grpcAddress], cameras }
  writeFileSync(node.path('cameras.yaml'), JSON.stringify(config))
  await node.post('v1/stations', { ...station, by: 'test' })
  await Journey.start(page, node.url)
  startAgent(node)

  await page.getByRole('textbox', { name: 'Product name' }).fill('biscuit')
  await page.getByRole('link', { name: 'From a video of a belt' }).click()
  await review.button('Record with a camera').click()
  await review.button(/oven/).click()
  await expect(page.getByRole('application')).toContainText('480 × 270 px')
  await auditBothSizes(review, 'biscuits-record')
  await review.button('Record 20 s with top').click()
  await followShownBiscuits(review)
  await expect(page.getByLabel('The parts move')).toHaveValue('right', long)
  await review.screenshot('biscuits-recorded')
  await review.button('See the parts').click()
  await review.button(/^Confirm \d+ good parts/).click(long)
  await teachSurface(review)
  await submit(review, 'Create product')
  await expect(page.getByText('each part on the belt gets one record')).toBeVisible()
  await review.button('Go live').click()
  await review.dialog.getByRole('button', { name: 'Go live' }).click()
  const windows = async () => (await node.results()).filter((it) => it.frame?.window).length
  await expect.poll(windows, long).toBeGreaterThanOrEqual(5)
  await review.screenshot('biscuits-live')
})

const eggs = join(dataDir, 'belts/eggs_rods.mp4')

/** The model-labelled eggs of two frames. The label file has the area shrunk to 240 px, and turned to the left. */
function eggsOf([left, top, right]: Corners): [string, Corners[]][] {
  const file = new URL('../../models/training/belts/labels.json', import.meta.url)
  const labels: Record<string, Corners[]> = JSON.parse(readFileSync(file, 'utf8')).eggs_rods
  const scale = (right - left) / 240
  return Object.entries(labels).map(([frame, boxes]) => [
    frame,
    boxes.map(([x1, y1, x2, y2]) => [
      right - scale * y2,
      top + scale * x1,
      right - scale * y1,
      top + scale * x2,
    ]),
  ])
}

test('real eggs that touch are followed and counted', async ({ node, page, review }) => {
  test.skip(!fullSize, 'it teaches a further belt')
  test.skip(!existsSync(eggs), 'set INSPECTION_DATA to the folder that has belts/eggs_rods.mp4')
  test.slow()
  await Journey.start(page, node.url)
  await page.getByRole('textbox', { name: 'Product name' }).fill('eggs')
  await page.getByLabel('Images of good parts', { exact: true }).setInputFiles(eggs)
  await review.button('Choose the area').click(long)
  const area = [282, 134, 557, 345]
  await expect(picture(page)).toBeVisible()
  await drag(review, [0, 0, 832, 384], area)
  for (const [i, [frame, parts]] of eggsOf(area).entries()) {
    await review.button(new RegExp(`^Image ${i + 1}:`)).click()
    await page.getByRole('slider').fill(frame)
    await mark(
      review,
      area,
      parts.filter((it) => it[3] - it[1] > 12),
    )
    if (i === 0) await review.screenshot('belt-mark-en')
  }
  await review.button('Follow the parts').click()
  await expect(page.getByLabel('The parts move')).toHaveValue('down', long)
  const counted = await page.getByText(/^The whole video gives/).innerText()
  process.stdout.write(`${counted}\n`)
  // The truth has 76 eggs in the first 480 frames.
  expect(Number(/\d+/.exec(counted))).toBeGreaterThanOrEqual(76)
  await page.getByRole('slider').fill('40')
  await expect(page.locator('[data-counted=true]').first()).toBeVisible()
  await page.waitForLoadState('networkidle')
  await review.screenshot('belt-count-en')
  await review.button('See the parts').click()
  await expect(page.locator('.belt-windows canvas[width="240"]').nth(35)).toBeVisible(long)
  await review.screenshot('belt-parts-en')
  await review.button(/^Confirm \d+ good parts/).click()
  await teachSurface(review)
  await submit(review, 'Create product')
  // The video shows a phone's menu for four seconds, so the belt is unobserved.
  await node.stream([], { recipe: 'eggs', video: eggs }, 3)
  const verdicts = (await node.results('page_size=500')).map((it) => it.effective!.verdict)
  const tally = Map.groupBy(verdicts, (it) => it)
  for (const [verdict, all] of tally) process.stdout.write(`${all.length} ${verdict}\n`)
  expect(verdicts).toContain('VERDICT_PASS')
  expect(verdicts).toContain('VERDICT_UNDETERMINED')
})
