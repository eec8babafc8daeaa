// A shift with a taught product, which has no template. It runs only by name: scripts/web.sh e2e plant.
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { extname } from 'node:path'
import type { Page } from '@playwright/test'
import { inPageWords } from '../src/problems/pageWords.ts'
import type { TaughtImageResponse } from '../src/wire.gen.ts'
import { audit, layoutFaults } from './support/audit.ts'
import { photoDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { notJudged, type AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import { filesIn } from './support/teaching.ts'

const noun = photoDir ? 'part' : 'cover'
const desktop = { width: 1280, height: 860 }
const tablet = { width: 820, height: 1180 }
const phone = { width: 390, height: 844 }
const camera = { line: 'L3', station: 'final', camera: 'top' }
const unknownProduct = { recipe: 'other', 'new-product': true }

function goodImages(node: AssayNode): string[] {
  return (photoDir ? filesIn(photoDir, 'train/good') : filesIn(node.path('good'))).slice(0, 20)
}

function badImages(node: AssayNode): string[] {
  if (photoDir) return filesIn(photoDir, 'test/defect')
  return [...filesIn(node.path('defective')), ...filesIn(node.path('stamped'))]
}

/** Inspects images under consecutive serials, starting at SN-first. */
async function inspect(node: AssayNode, first: number, images: string[], flags = {}, status = 0) {
  const files = images.map((image, index) => {
    const file = node.path(`SN-${first + index}${extname(image)}`)
    copyFileSync(image, file)
    return file
  })
  await node.stream(files, { ...camera, recipe: 'product', ...flags }, status)
  await node.waitForImages()
}

async function teachProduct(node: AssayNode): Promise<void> {
  if (!photoDir) await node.cli(['render', '--covers', '.'])
  mkdirSync(node.path('taught/good'), { recursive: true })
  for (const [index, image] of goodImages(node).entries()) {
    copyFileSync(image, node.path('taught/good', 100 + index + extname(image)))
  }
  await node.addTaughtFiles('product', ['--name=product', '--grade=standard', 'taught/good'])

  const file = node.path('my-recipes/product.yaml')
  // Random spot checks would change the length of the queue.
  const taught = readFileSync(file, 'utf8').replace(/^(keep|spot_check):.*$/gm, '')
  const lines = [taught, 'keep: {pass: all}']
  if (!photoDir) lines.push('noun: {en: cover, zh-CN: 泵盖}')
  writeFileSync(file, `${lines.join('\n')}\n`)
}

test.use({
  nodeSetup: {
    settings: { 'recipes.dir': 'my-recipes', 'models.dir': 'my-models' },
    prepare: teachProduct,
    async populate(node) {
      const bad = badImages(node)
      const lotB = Array.from({ length: 40 }, (_, index) => bad[index % bad.length])
      await inspect(node, 1000, bad.slice(0, 10), { lot: 'A', run: 'first' })
      await inspect(node, 2000, lotB, { lot: 'B' })
    },
  },
  viewport: desktop,
})

const gridCards = (review: ReviewPage) => review.button(/^SN-\d+ /)

function logInAsReviewer(page: Page) {
  const json = { name: 'Anna', role: 'reviewer', lines: [] }
  return page.route('**/v1/me', (route) => route.fulfill({ json }))
}

/** Runs in the page. */
function hasOpaquePixel(canvas: HTMLCanvasElement): boolean {
  const { data } = canvas.getContext('2d')!.getImageData(0, 0, canvas.width, canvas.height)
  return data.some((value, index) => index % 4 === 3 && value === 255)
}

test('the second pane shows the closest taught image, and never a part that passed', async ({
  node,
  page,
  review,
}) => {
  await inspect(node, 3000, [goodImages(node)[7]])
  const { id } = await node.result('SN-3000')
  const { key, pose } = await node.get<TaughtImageResponse>(`v1/results/${id}/taught`)
  expect(key).toBe('0008.png')
  expect(Math.hypot(pose!.x, pose!.y)).toBeLessThan(2)

  await review.open(node)
  const pane = page.getByRole('figure', { name: `Closest taught good ${noun}` })
  await expect(pane).toContainText('aligned to the part')
  await expect(pane.locator('.image-layer img')).toHaveAttribute('src', /\/taught\//)
  await review.waitUntilDecidable()
  await audit(review, 'taught')
  expect((await review.footer.boundingBox())!.height, 'the decisions fit in one row').toBeLessThan(
    90,
  )
  await review.press('KeyH', 'Digit0')
  await expect.poll(() => page.getByTestId('heatmap').evaluate(hasOpaquePixel)).toBe(true)
  await audit(review, 'heatmap')
})

test('one key names a class, which colleagues, the Pareto chart and the export then have', async ({
  node,
  page,
  review,
  newReviewPage,
}) => {
  const classes = { name: 'Real defect of class' }
  const named = (name: string) => async () => (await node.results(`defect_class=${name}`)).length
  await review.open(node)
  await expect(page.getByRole('group', classes)).toContainText('1Scratch')
  await review.press('Digit1')
  await expect.poll(named('scratch')).toBe(1)

  for (const [typed, name] of [
    ['Burr', 'Burr'],
    ['凹坑', 'dent'],
  ]) {
    await review.press('KeyC')
    await review.button('New class').click()
    await page.getByLabel('Name of the class').fill(typed)
    await page.keyboard.press('Enter')
    await expect.poll(named(name)).toBe(1)
  }

  const colleague = await newReviewPage('Anna')
  await colleague.open(node, { hash: 'queue?lot=B' })
  await expect(colleague.page.getByRole('group', classes)).toContainText('5Burr')
  await colleague.press('Digit5')
  await expect.poll(named('Burr')).toBe(2)

  await review.navigate('line?from=2020-01-01T00:00')
  const pareto = review.section('Defects by class')
  await expect(pareto.getByRole('rowheader')).toHaveText(['Anomaly', 'Burr', 'Dent', 'Scratch'])
  await expect(review.section('Why parts were lost')).toContainText('Burr')
  await review.screenshot('pareto')
  await pareto.getByRole('row', { name: /^Burr/ }).getByRole('link', { name: '2' }).click()
  await expect(gridCards(review)).toHaveCount(2)

  const csv = await (await fetch(`${node.url}v1/export/defects?defect_class=Burr`)).text()
  expect(csv.match(/,real,Burr,/g)).toHaveLength(2)
})

test('nothing overlaps on a tablet, and a phone shows the image first', async ({
  node,
  page,
  review,
}) => {
  await review.open(node)
  await review.press('KeyH')
  for (const [name, size] of Object.entries({ tablet, phone })) {
    await page.setViewportSize(size)
    await review.waitUntilDecidable()
    await audit(review, name)
  }
  expect((await review.imagePane.boundingBox())!.y).toBeLessThan(60)

  await review.press('KeyL')
  for (const width of [820, 1024, 1101, 1280, 1920]) {
    await page.setViewportSize({ ...desktop, width })
    expect(await layoutFaults(page), `${width} px`).toEqual([])
  }
})

test('a held part is listed with its note until somebody judges it', async ({
  node,
  page,
  review,
}) => {
  const note = 'Is this within the limit sample?'
  await review.open(node)
  await review.press('KeyN')
  const serial = await review.currentSerial()
  await review.dialog.getByRole('textbox', { name: 'Note' }).fill(note)
  await review.button('Save').click()
  await review.press('KeyS')

  await page.getByRole('link', { name: 'Held 1' }).click()
  await expect(review.queueItems).toHaveText([new RegExp(note)])
  const row = new RegExp(`${serial} +L3/final .* Li Na +${note}`)
  await expect.poll(() => node.cli(['results', '--held'])).toMatch(row)
  await review.waitUntilDecidable()
  await audit(review, 'held')

  await review.press('Shift+KeyD')
  await expect(page.getByRole('heading', { name: 'No part is held' })).toBeVisible()
})

test('filters and searches are links, and a repaired part leaves the queue', async ({
  node,
  page,
  review,
}) => {
  await review.open(node, { hash: 'queue' })
  await review.button('Filter').click()
  await review.dialog.getByLabel('Lot', { exact: true }).fill('A')
  await audit(review, 'filter')
  await review.button('Apply').click()
  await expect(page).toHaveURL(/#queue\?lot=A$/)
  await page.reload()
  const open = await node.results('open=true&lot=A')
  await expect(review.queueItems).toHaveCount(open.length)

  const [repaired] = open
  const { serial } = repaired.frame
  await node.cli(['parts', 'repair', serial, '--by=Li Na'])
  await inspect(node, Number(serial.replace('SN-', '')), [goodImages(node)[1]], { run: 'second' })
  await expect(review.remaining).toHaveText(`${open.length - 1}`)

  await page.getByLabel('Serial, or its start or end').fill(serial)
  await page.keyboard.press('Enter')
  await expect(review.queueItems).toHaveCount(2)
  await review.navigate(`results?serial=${serial}&id=${repaired.id}`)
  await expect(review.details).toContainText(`This ${noun} was inspected again.`)
  await audit(review, 'serial')
  await page.getByRole('link', { name: 'Remove filter: Serial' }).click()
  await expect(page).toHaveURL(/#queue\?lot=A$/)

  for (const [link, message] of [
    [`?id=${'0'.repeat(32)}`, 'not found'],
    ['?day=2001-01-01', 'No part matches'],
    ['?day=soon', 'This link cannot be opened'],
  ]) {
    await review.navigate(link)
    await expect(page.getByRole('main').getByRole('status')).toContainText(message)
  }
})

test('an engineer passes unseen parts with a reason, nothing learns from it, and one undo reverts it', async ({
  node,
  page,
  review,
}) => {
  const waiting = await node.openCount()
  await review.open(node, { hash: 'queue?layout=grid' })
  const cards = gridCards(review)
  await cards.nth(1).click()
  await cards.nth(4).click({ modifiers: ['Shift'] })
  await expect(page.getByText('4 selected')).toBeVisible()
  await audit(review, 'grid')

  await review.button('Select all').click()
  await expect(page.getByText(`${waiting} selected`)).toBeVisible()
  await review.button('Good').click()
  await expect(review.button('Record')).toBeDisabled()
  await page.getByLabel('Reason (required)').fill('Dust on the lens, lot checked by hand')
  await audit(review, 'bulk')
  await review.button('Record').click()
  await expect(page.getByText(`Recorded for ${waiting} parts.`, { exact: true })).toBeVisible()
  expect(await node.openCount()).toBe(0)
  expect(await node.cli(['results', '--false-calls=false-calls'])).toContain('No false calls')
  expect(await node.get('v1/collections/product')).toMatchObject({ summary: { goodDecisions: 0 } })

  await page.reload()
  await review.button(/Undo/).click()
  await expect(page.getByText(`The bulk decision was undone for ${waiting} parts.`)).toBeVisible()
  expect(await node.openCount()).toBe(waiting)
})

test('after a restart of the node, the images and the event stream come back', async ({
  node,
  page,
  review,
}) => {
  await inspect(node, 3000, [goodImages(node)[0]])
  await review.open(node, { hash: 'queue?lot=B' })
  await review.waitUntilDecidable()
  await node.stop('SIGKILL')
  await review.queueItems.nth(6).click()
  await expect(review.imagePane).toContainText('It is fetched again automatically.')
  await expect(page.getByRole('alert')).toContainText('Your decisions are kept')

  await node.start()
  await expect(page.getByRole('figure', { name: `Closest taught good ${noun}` })).toBeVisible()
  await expect(page.getByText('The image cannot be shown')).toHaveCount(0)
  await expect(review.queueItems.filter({ hasNot: page.locator('img') })).toHaveCount(0)
  await page.waitForFunction(() => [...document.images].every((image) => image.naturalWidth > 0))

  await inspect(node, 4000, [badImages(node)[0]], { lot: 'B', ...unknownProduct }, notJudged)
  await expect(review.button('1 new')).toBeVisible()
  await expect(review.page.locator('.node-status')).toBeHidden()
})

test('without a good image the part has the whole width, and only engineers see the details', async ({
  node,
  page,
  review,
}) => {
  await inspect(node, 4000, [badImages(node)[0]], unknownProduct, notJudged)
  const detail = inPageWords((await node.result('SN-4000')).judgements[0].detail)
  await review.open(node, { hash: 'results?serial=SN-4000' })
  await page.getByText('Details for engineers').click()
  await expect(page.getByText(detail)).toBeVisible()

  await logInAsReviewer(page)
  await page.reload()
  await review.waitUntilDecidable()
  await expect(review.details).toContainText('The station was not set up for this product.')
  await expect(page.getByRole('figure')).toHaveCount(1)
  await expect(page.getByText(detail)).toHaveCount(0)
  await audit(review, 'no-reference')
})

test('an operator passes only the parts that were shown', async ({ node, page, review }) => {
  const waiting = await node.openCount()
  await logInAsReviewer(page)
  await review.open(node, { hash: 'queue?layout=grid' })
  await review.button('Select all').click()
  await review.button('Good').click()
  await expect(review.dialog).toContainText('Scroll through them first, or ask an engineer.')
  await expect(review.button('Record')).toBeHidden()
  await review.button('Cancel').click()

  await review.button(/^Select shown/).click()
  const onScreen = await gridCards(review).evaluateAll(
    (cards) => cards.filter((card) => card.getBoundingClientRect().top < innerHeight).length,
  )
  await review.button('Good').click()
  await review.button('Record').click()
  await expect(page.getByText(/Recorded for [1-9]/)).toBeVisible()
  expect(waiting - (await node.openCount())).toBeLessThanOrEqual(onScreen)

  await page.setViewportSize(phone)
  await audit(review, 'grid-phone')
})

test('5,766 waiting parts are decided as one, and undone as one', async ({
  node,
  page,
  review,
}) => {
  const count = 5766
  const others = await node.openCount()
  const waitingCount = page.getByRole('link', { name: /^Waiting/ })
  await review.open(node, { hash: 'queue?lot=C&layout=grid' })
  const tinyImage = node.path('tiny.png')
  await page.screenshot({ path: tinyImage, clip: { x: 0, y: 0, width: 32, height: 32 } })
  const flags = { lot: 'C', ...unknownProduct, 'no-serial': true, loop: count, quiet: true }
  await inspect(node, 5000, [tinyImage], flags, notJudged)
  await expect(waitingCount).toHaveText(`Waiting${count}`)

  await review.button('Select all').click()
  await review.button('Bad').click()
  await review.button('Record').click()
  await expect(page.getByText(`Recorded for ${count} parts.`, { exact: true })).toBeVisible()
  expect(await node.openCount()).toBe(others)
  await expect(waitingCount).toHaveText('Waiting0')

  await review.button(/Undo/).click()
  await expect(page.getByText(`The bulk decision was undone for ${count} parts.`)).toBeVisible()
  expect(await node.openCount()).toBe(others + count)
  await expect(waitingCount).toHaveText(`Waiting${count}`)
})
