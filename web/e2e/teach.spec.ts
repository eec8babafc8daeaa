// An engineer teaches a product on the page, and it learns from false calls.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { GetTestSetResponse, ListResultsResponse } from '../src/wire.gen.ts'
import { auditConsole, axeViolations } from './support/audit.ts'
import { expectTested, releaseDraft } from './support/collection.ts'
import { expect, test } from './support/fixtures.ts'
import { openTab } from './support/journey.ts'
import { notJudged, type AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import {
  chooseGrade,
  clearQueue,
  dropImages,
  filesIn,
  setSpotChecks,
  submit,
  teachingHash,
} from './support/teaching.ts'

test.use({
  nodeSetup: {
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
    },
  },
  viewport: { width: 1440, height: 900 },
})

const covers = (node: AssayNode, kind: string) => filesIn(node.path('covers', kind))

/** Sends images before the product exists, so that nothing judges them. */
async function sendUnjudged(node: AssayNode, files: string[]): Promise<void> {
  const camera = { line: 'L1', station: 'covers', camera: 'top' }
  await node.stream(files, { ...camera, recipe: 'new', 'new-product': true }, notJudged)
}

/** Sends images under the station's job order, and returns their verdicts. */
async function inspect(node: AssayNode, files: string[]): Promise<string[]> {
  await node.stream(files, { line: 'L1', station: 'covers', camera: 'top' })
  const results = await Promise.all(files.map((file) => node.result(basename(file, '.jpg'))))
  return results.map((result) => result.judgements[0].verdict.replace('VERDICT_', ''))
}

async function fillProductForm(review: ReviewPage): Promise<void> {
  await chooseGrade(review, 'fast')
  await review.page.getByLabel('Take images from').selectOption('L1 / covers / top')
}

/** Drags a region to ignore to the image's top left corner, from a point in shares of its width. */
async function ignoreCorner(review: ReviewPage, shareX: number, shareY: number): Promise<void> {
  const image = review.section('Areas to ignore').getByRole('img')
  await image.scrollIntoViewIfNeeded()
  const { x, y, width } = (await image.boundingBox())!
  await review.drag({ x: x + shareX * width, y: y + shareY * width }, { x: x + 4, y: y + 4 })
}

test('a product is taught from dropped images, learns a false call, and passes the next such part', async ({
  node,
  page,
  review,
}) => {
  const stamped = covers(node, 'stamped')
  const defective = covers(node, 'defective')
  const latestVerdicts = page.getByRole('list', { name: 'Latest parts' }).getByRole('listitem')

  await test.step('teach', async () => {
    await sendUnjudged(node, covers(node, 'empty'))
    await review.open(node, { hash: 'queue' })
    await review.press('KeyS')
    await page.goto(`${node.url}#${teachingHash('pump-cover')}`)
    await fillProductForm(review)
    await page.getByLabel('Good parts to review').fill('5')
    await dropImages(review, [...covers(node, 'good'), ...covers(node, 'empty')])
    await ignoreCorner(review, 0.25, 0.15)

    await submit(review, 'Teach')
    await expect(page.getByText('Images with warnings: 1.')).toBeVisible()
    const warned = page.getByRole('listitem').filter({ hasText: 'empty fixture' })
    await expect(warned).toContainText('cover-400.jpg')
    expect(await node.get('v1/recipes/revisions')).toEqual({ revisions: [] })
    await auditConsole(review, 'new-product', { findFaults: axeViolations })

    await submit(review, 'Create product')
    await openTab(page, 'Run')
    const { items } = await node.get<GetTestSetResponse>('v1/testsets/pump-cover')
    expect(items.map(({ file }) => file).toSorted(), 'the empty fixture is not kept').toEqual(
      covers(node, 'good')
        .map((it) => basename(it))
        .toSorted(),
    )
    expect(await node.cli(['recipes', 'pump-cover'])).toMatch(
      /kind: exclude.*\[\[\d, \d\], \[1(19|20|21), \d\]/,
    )
  })

  await test.step('inspect and review', async () => {
    await setSpotChecks(node, 'pump-cover', 'all')

    for (const file of [...stamped.slice(0, 4), ...defective.slice(0, 2)]) {
      expect(await inspect(node, [file])).toEqual(['REVIEW'])
    }
    await inspect(node, covers(node, 'more-good').slice(0, 1)) // a spot check
    await expect(latestVerdicts.filter({ hasText: 'Pass' }).first()).toBeVisible()

    const waiting = await node.openCount()
    const reviewTab = page.getByRole('banner').getByRole('link', { name: 'Review' })
    await expect(reviewTab).toHaveText(`Review${waiting}`)
    await page.keyboard.press('Shift+KeyD') // decides nothing on this tab
    await review.flushKeys()
    expect(await node.openCount()).toBe(waiting)

    await reviewTab.click()
    await review.waitUntilDecidable()
    const named = await review.currentSerial()
    await review.press('KeyC')
    await review.button('New class').click()
    await page.getByLabel('Name of the class').fill('stamp')
    await page.keyboard.press('Enter')
    const dispositions = async () => (await node.result(named)).dispositions
    await expect
      .poll(dispositions)
      .toMatchObject([{ kind: 'DISPOSITION_KIND_REAL', class: 'stamp' }])
    await review.press('KeyU')
    await expect.poll(dispositions).toHaveLength(2)

    const isDefective = (serial: string) => serial.startsWith('cover-3')
    await clearQueue(review, (query) => node.results(query), isDefective)
  })

  await test.step('learn', async () => {
    await page.goto(`${node.url}#products/pump-cover`)
    await openTab(page, 'Images')
    await submit(review, /^Teach with \d+ decisions$/)
    // The stamp is new to the model, so a person must look at these covers before there is a draft.
    const outliers = page.getByRole('list', { name: 'Unusual images that were judged good' })
    await expect(outliers.getByRole('listitem')).not.toHaveCount(0)
    expect(await node.cli(['drafts'])).not.toContain('pump-cover@2')
    await auditConsole(review, 'decisions', { findFaults: axeViolations })
    await submit(review, 'These parts are good')
    await expect(page.getByText('Active version → draft')).toBeVisible()
    await expectTested(review)
    const missed = page.getByRole('row', { name: 'Bad images missed' })
    await expect(missed.getByRole('cell')).toHaveText(['Bad images missed', '0 of 2', '0 of 2'])

    expect(await inspect(node, [stamped[4]]), 'a draft does not judge').toEqual(['REVIEW'])
    await page.getByText('Measured on the line').click()
    await expect(page.getByText(/decided spot checks: [1-9]/)).toBeVisible()
    await review.screenshot('line-rates')
  })

  await test.step('release', async () => {
    await releaseDraft(review, 'Stamps are harmless')
    // stamped[4] was neither learned nor compared on. stamped[5] would be called without its stamp too.
    // It goes last: twice in a row, it would be taken for a frozen camera.
    const verdicts = await inspect(node, [...defective.slice(2), stamped[4]])
    expect(verdicts).toEqual(['REVIEW', 'REVIEW', 'PASS'])

    const scores = (await node.result('cover-204')).judgements[0].defects.map((d) => d.score)
    expect(Math.max(...scores), 'too near the threshold to pass on every CPU').toBeLessThan(0.48)
    // Version 2 was stopped for its outliers, and accepting them has stored version 3.
    const manifest = readFileSync(node.modelPath('pump-cover@3', 'model.yaml'), 'utf8')
    expect(manifest).toContain('operators: [Li Na]')
  })
})

test('an abandoned attempt is neither taught nor kept silently', async ({ node, page, review }) => {
  const images = async () => (await page.request.get(`${node.url}v1/testsets/lid`)).json()
  const abandoned = {
    name: 'old.jpg',
    mimeType: 'image/jpeg',
    buffer: readFileSync(covers(node, 'defective')[0]),
  }
  await page.request.post(`${node.url}v1/testsets/lid/files`, {
    multipart: { use: 'teaching', by: 'eve', good: abandoned },
  })
  await review.open(node, { hash: teachingHash('lid') })
  await chooseGrade(review, 'fast')
  await dropImages(review, covers(node, 'good').slice(0, 5))
  await submit(review, 'Teach')
  await expect(review.section('What the model finds')).toContainText(/calls \d of 5.*old\.jpg/i)
  await expect(page.getByText('Images that were added under this name earlier: 1.')).toBeVisible()
  await review.screenshot('teach-earlier-images')
  await review.button('Remove them').click()
  await expect.poll(async () => (await images()).items.length).toBe(5)

  await page.goto('about:blank')
  await review.open(node, { hash: 'products?new' })
  await review.button('Discard').click()
  await expect(review.button('Go on teaching')).toBeHidden()
  expect((await images()).items).toBeUndefined()
  expect(await node.cli(['models'])).not.toMatch(/\blid\b/)
})

test('a product is created although it misses a bad part that the form has shown', async ({
  node,
  page,
  review,
}) => {
  const good = covers(node, 'good')
  await review.open(node, { hash: teachingHash('lid') })
  await chooseGrade(review, 'fast')
  await dropImages(review, good.slice(0, 6))
  await page.getByLabel('Images of bad parts').setInputFiles(good[6])
  await expect(page.getByText('6 good, 1 bad')).toBeVisible()
  await submit(review, 'Teach')
  await review.button('No box').click()
  await expect(review.section('What the model finds')).toContainText('Missed 1 of 1')
  await submit(review, 'Create product')
  expect(await node.cli(['recipes', 'versions', 'lid'])).toContain('found 0 of 1 bad parts')
})

test('a product is taught from the next 20 frames of a camera', async ({ node, page, review }) => {
  const good = covers(node, 'good')
  const captureButton = review.button('Take the next 20 images')
  await sendUnjudged(node, covers(node, 'empty'))
  await review.open(node, { hash: teachingHash('lid') })
  const calibration = { camera: 'top', name: 'default', width: 480, height: 480, pxPerMm: 10 }
  await page.route(/\/v1\/calibrations/, (route) =>
    route.fulfill({ json: { calibrations: [calibration] } }),
  )
  await fillProductForm(review)
  await review.button('Install the more accurate model').click()
  await expect(review.dialog).toContainText('admin')
  await review.screenshot('teach-install')
  await review.button('Close').click()
  await captureButton.click()
  // The button is disabled until the page knows which frames are old.
  await expect(review.button('Stop (0 of 20)')).toBeEnabled()

  // One frame is recorded later than those that follow it.
  let lateSerial = 'cover-003'
  await page.route(/\/v1\/results\?.*camera=/, async (route) => {
    const list: ListResultsResponse = await (await route.fetch()).json()
    const results = list.results.filter((result) => result.frame.serial !== lateSerial)
    await route.fulfill({ json: { ...list, results } })
  })
  await sendUnjudged(node, good.slice(0, 10))
  await expect(review.button('Stop (9 of 20)')).toBeVisible()
  lateSerial = ''
  await expect(review.button('Stop (10 of 20)')).toBeVisible()
  await sendUnjudged(node, [...good.slice(10), covers(node, 'more-good')[0]])
  await expect(captureButton).toBeVisible()

  const lateFrame = page.getByRole('group', { name: 'cover-003' })
  await lateFrame.getByRole('button', { name: 'Remove' }).click()
  await expect(page.getByText('19 good, 0 bad')).toBeVisible()

  // A region over most of the part needs consent.
  await ignoreCorner(review, 0.8, 0.8)
  await submit(review, 'Check images')
  await expect(page.getByText('The ignored areas hide most of the image.')).toBeVisible()
  await expect(review.button('Teach')).toBeDisabled()
  await auditConsole(review, 'hidden-part', { findFaults: axeViolations })
  await page.getByLabel('I accept that no defect is found there').check()
  await submit(review, 'Teach')
  await expect(review.section('What the model finds')).toContainText('0.19 mm')
  await submit(review, 'Create product')

  expect(readdirSync(node.modelPath('lid@1', 'good'))).toHaveLength(19)
  expect(readFileSync(node.modelPath('lid@1', 'model.yaml'), 'utf8')).toContain('width: 256')
})

test('bad parts get boxes, and the engineer sees what is missed before the product exists', async ({
  node,
  page,
  review,
}) => {
  const result = review.section('What the model finds')
  const good = covers(node, 'good').slice(4, 14)
  // Good covers stand for defects that the light does not show.
  const invisible = covers(node, 'good').slice(0, 4)
  await review.open(node, { hash: teachingHash('lid') })
  await chooseGrade(review, 'fast')
  await page.getByLabel('Seconds from one part').fill('20')
  await page.getByLabel('Good parts to review').fill('5')
  await dropImages(review, good)
  await page
    .getByLabel('Images of bad parts')
    .setInputFiles([...covers(node, 'defective'), ...invisible])
  await expect(page.getByText('10 good, 8 bad')).toBeVisible()

  await test.step('accept three guesses, draw one box, and leave the rest', async () => {
    await submit(review, 'Teach')
    for (const n of [1, 2, 3]) {
      await expect(review.dialog).toContainText(`Image ${n} of 8`)
      await expect(review.button('Accept the guess')).toBeFocused()
      await page.keyboard.press('Enter')
    }
    await expect(review.dialog).toContainText('cover-303.jpg') // its bore, in the centre, is blocked
    await auditConsole(review, 'teach-box', { quick: true })
    const image = (await review.dialog.getByRole('img').boundingBox())!
    const at = (share: number) => ({
      x: image.x + share * image.width,
      y: image.y + share * image.height,
    })
    const guess = (await page.locator('rect.guess').boundingBox())!
    const offCentre = Math.hypot(
      guess.x + guess.width / 2 - at(0.5).x,
      guess.y + guess.height / 2 - at(0.5).y,
    )
    expect(offCentre).toBeLessThan(0.1 * image.width)
    await review.drag(at(0.4), at(0.6))
    await review.drag(at(0.45), at(0.458)) // a speck
    await review.screenshot('teach-box-drawn')
    await page.keyboard.press('Enter')
    for (const _ of invisible) await review.button('No box').click()
  })

  await test.step('leave the page while it teaches, and come back', async () => {
    await expect(page.getByText('You can close this page').or(result)).toBeVisible()
    await page.goto('about:blank')
    await review.open(node, { hash: 'products?new' })
    await expect(review.button('Go on teaching')).toBeVisible()
    await review.screenshot('teach-unfinished')
    await review.button('Go on teaching').click()
    await expect(page.getByText('10 good, 8 bad')).toBeVisible()
  })

  await test.step('look at the misses', async () => {
    await expect(result).toContainText(/Missed [234] of 8, false calls [01] of 10/)
    await expect(result.getByRole('listitem')).toHaveText([
      /^Light and optics/,
      /^Boxes/,
      /^More parts/,
    ])
    await expect(result).toContainText(/grade Standard.*256 × 256.*parts a second.*Boxes: 5/)
    await expect(result).toContainText(/covers 1.9 px.*less than three.*Show small defects \(1\)/)
    await auditConsole(review, 'teach-misses', { findFaults: axeViolations })
    await review.button(/^Show misses/).click()
    await expect(review.dialog).toContainText(/cover-00[0-3]\.jpg.*Missed/)
    await review.button('Close').click()
    expect(await node.get('v1/recipes/revisions')).toEqual({ revisions: [] })
  })

  await test.step('correct the labels, teach again, and create', async () => {
    for (const file of invisible) {
      const tile = page.getByRole('group', { name: basename(file) })
      await tile.getByRole('button', { name: 'Good' }).click()
    }
    await submit(review, 'Teach again')
    await expect(result).toContainText(
      /Missed 0 of 4, false calls [01] of 14\s*Up to 6 in 10.*too few bad parts.*17 in all/,
    )
    await expect(result.getByRole('listitem')).toHaveCount(0)
    await submit(review, 'Create product')
    expect(await node.cli(['recipes', 'lid'])).toMatch(/review_share: 5%.*budget: 20s/s)
    expect(await node.cli(['models']), 'the first attempt is removed').not.toMatch(/lid\W+1\b/)
    const manifest = readFileSync(node.modelPath('lid@2', 'model.yaml'), 'utf8')
    expect(manifest.match(/defects: \[\[/g)).toHaveLength(4)
    expect(manifest).toContain('held_out: {bad_parts: 4, found: 4, good_parts: 14')
  })

  await test.step('the images protect against a loosening, but prove no escape rate', async () => {
    await node.cli(['recipes', 'export', 'lid'])
    const recipe = node.path('lid.yaml')
    writeFileSync(recipe, readFileSync(recipe, 'utf8').replace('review_at: 0.5', 'review_at: 0.99'))
    await expect(node.cli(['recipes', 'apply', recipe, '--reason', 'looser'])).rejects.toThrow(
      /4 confirmed/,
    )
    const { replays } = await (await page.request.get(`${node.url}v1/replays`)).json()
    expect(replays[0].report.all.baseline.escapes.of).toBe(0)
  })
})
