// The size of a newcomer's first hour: the controls and the words on four screens, and the clicks of three jobs.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { Page } from '@playwright/test'
import { renderCaps, renderExamples, teachLooseCaps } from './support/caps.ts'
import { long } from './support/collection.ts'
import { expectVerdict, panel, placeOf } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseCheck, Journey, saveAndRelease } from './support/journey.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import { unbrokenShift } from './support/shift.ts'
import { measureScreen } from './support/size.ts'
import { filesIn, submit } from './support/teaching.ts'

const screens = ['new product', 'editor', 'review', 'line'] as const
/** The most clicks that each job may take. */
const jobs = { surface: 9, level: 13, classifier: 13 }
/** The most that each sum may be. */
const bars = { controls: 87, words: 520, clicks: 25 }
const sum = (counts: Record<string, number>) => Object.values(counts).reduce((a, b) => a + b, 0)

/** The tests fill this in, and the last test reads it. */
const now: Record<keyof typeof bars, Record<string, number>> = {
  controls: {},
  words: {},
  clicks: {},
}

test.use({
  operator: '',
  viewport: { width: 1366, height: 800 },
  nodeSetup: { cameras: true, settings: { 'recipes.dir': '', ...unbrokenShift } },
})

async function countScreen(review: ReviewPage, screen: (typeof screens)[number]) {
  const { controls, words } = await measureScreen(review.page)
  now.controls[screen] = controls.length
  now.words[screen] = words.length
  process.stdout.write(`${screen}: ${controls.length} controls: ${controls.join(' | ')}\n`)
  process.stdout.write(`${screen}: ${words.length} words: ${words.join(' ')}\n`)
  await review.screenshot(`size-${screen.replace(' ', '-')}`)
}

/** Ends a job, whose product must be released by now. */
async function countClicks(node: AssayNode, job: Journey, name: keyof typeof jobs) {
  await expect.poll(() => node.get('v1/recipes')).toHaveProperty('recipes.length', 1)
  now.clicks[name] = await job.endJob(name, jobs[name])
}

/** The folder names the product, and its first good image becomes the template. */
async function beginWithFolder(page: Page, folder: string, check: RegExp) {
  await page.getByLabel('Folder of good parts').setInputFiles(folder)
  await chooseCheck(page, check)
}

test('a surface', async ({ node, page, review }) => {
  test.slow()
  await node.cli(['render', '--covers', 'covers'])
  for (const file of filesIn(node.path('covers/good')).slice(0, 10)) {
    cpSync(file, node.path('cover', basename(file)))
  }
  const job = await Journey.start(page, node.url)
  await beginWithFolder(page, node.path('cover'), /^Surface/)
  await expect(page.getByText('10 good, 0 bad')).toBeVisible()
  await review.button('Teach').click()
  await expect(review.button('Create product')).toBeEnabled(long)
  await submit(review, 'Create product')
  await countClicks(node, job, 'surface')
})

/** Runs in the page. Draws a bottle whose drink reaches up to a height in px. */
function drawBottle(level: number): string {
  const image = Object.assign(document.createElement('canvas'), { width: 320, height: 240 })
  const pen = image.getContext('2d')!
  pen.fillStyle = '#e4e6e8'
  pen.fillRect(0, 0, 320, 240)
  pen.fillStyle = '#c4cacc'
  pen.fillRect(110, 20, 100, 220)
  pen.fillStyle = '#7a4a14'
  pen.fillRect(114, level, 92, 240)
  return image.toDataURL().split(',')[1]
}

/** Writes seven good bottles into the folder `bottle`, and returns the first. */
async function renderBottles(page: Page, node: AssayNode): Promise<string> {
  mkdirSync(node.path('bottle'))
  for (const [n, level] of [120, 117, 118, 119, 121, 122, 123].entries()) {
    writeFileSync(node.path(`bottle/${n}.png`), await page.evaluate(drawBottle, level), 'base64')
  }
  return node.path('bottle/0.png')
}

async function dragLevel(review: ReviewPage) {
  const { page } = review
  const size = [320, 240]
  await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
  await review.drag(await placeOf(page, size, 140, 70), await placeOf(page, size, 180, 170))
  await expectVerdict(page, 'PASS')
}

test('a level with limits', async ({ node, page, review }) => {
  await renderBottles(page, node)
  const job = await Journey.start(page, node.url)
  await beginWithFolder(page, node.path('bottle'), /^A level/)
  await dragLevel(review)
  await review.button('Set limits').click()
  await review.button('Use these limits').click(long)
  await saveAndRelease(page)
  await countClicks(node, job, 'level')
})

test('a classifier', async ({ node, page, review }) => {
  test.slow()
  await renderExamples(node, page, { good: 'Blue', red: 'Red', yellow: 'Yellow' })
  const job = await Journey.start(page, node.url)
  await beginWithFolder(page, node.path('caps'), /^Which kind/)
  await review.button('Use the whole image').click()
  await review.button('Teach').click()
  await expect(page.getByRole('table', { name: 'Confusion matrix' })).toBeVisible(long)
  await review.button('Done').click()
  await saveAndRelease(page)
  await countClicks(node, job, 'classifier')
})

test('a new product with one image, and its first level', async ({ node, page, review }) => {
  const first = await renderBottles(page, node)
  await Journey.start(page, node.url)
  await page.getByRole('textbox', { name: 'Product name' }).fill('bottle')
  await page.getByLabel('Images of good parts', { exact: true }).setInputFiles(first)
  await expect(review.button(/^Is it damaged/)).toBeEnabled()
  await countScreen(review, 'new product')
  await chooseCheck(page, /^A level/)
  await dragLevel(review)
  await countScreen(review, 'editor')
})

test.describe(() => {
  test.use({ operator: 'Li Na' })

  test('six images of loose caps, of which one cap is unsure', async ({ node, page, review }) => {
    test.slow()
    await teachLooseCaps(node, page)
    for (let n = 0; n < 6; n++) {
      const row = ['Red', n === 3 ? 'Green' : 'White', 'Blue', null] as const
      await renderCaps(page, node.path('line', `caps-${n}.png`), [...row], n)
    }
    await node.stream(['line'], { recipe: 'loose' })
    await node.waitForImages()
    expect(await node.openCount()).toBe(1)

    await review.open(node, { theme: 'light' })
    await review.waitUntilDecidable()
    await expect(page.getByRole('group', { name: 'Which class is it?' })).toBeVisible()
    await countScreen(review, 'review')

    await review.navigate('line')
    await expect(review.section('Why parts were lost')).toContainText('1 of 6 parts')
    await countScreen(review, 'line')
  })
})

test('the sums stay below their bars', () => {
  for (const figure of ['controls', 'words', 'clicks'] as const) {
    const counts = now[figure]
    process.stdout.write(`${figure}: ${sum(counts)} of ${bars[figure]} ${JSON.stringify(counts)}\n`)
    const expected = figure === 'clicks' ? Object.keys(jobs) : screens
    expect.soft(Object.keys(counts), 'measured').toEqual(expected)
    expect.soft(sum(counts), figure).toBeLessThanOrEqual(bars[figure])
  }
})
