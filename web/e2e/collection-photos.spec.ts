// The loop of teaching, testing and setting the threshold, from an empty node, on real images with the grade fine.
// It takes minutes, so it runs only with the backbone: E2E_FINE_MODELS=DIR scripts/web.sh e2e collection-photos.
import { copyFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Locator, Page } from '@playwright/test'
import type { Result } from '../src/wire.gen.ts'
import { calledDefects, Kind } from './support/api.ts'
import {
  addImages,
  confirmNotPassed,
  countsOf,
  drawBox,
  expectTested,
  long,
  teachAgain,
  teachWithDecisions,
  releaseDraft,
  tilesOf,
} from './support/collection.ts'
import { dataDir, fineModelsDir, screenshotDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, openTab } from './support/journey.ts'
import { modelsDir, type AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import { chooseGrade, filesIn } from './support/teaching.ts'

const backbone = 'dinov2-small.onnx'

test.skip(!fineModelsDir || !existsSync(dataDir), 'set E2E_FINE_MODELS and INSPECTION_DATA')
test.setTimeout(6 * long.timeout)
test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    cameras: true,
    prepare: async (node) => cpSync(join(fineModelsDir!, backbone), node.path(modelsDir, backbone)),
  },
})

// Without a GPU, the browser's own animation of a progress bar takes as much CPU as the teaching.
test.beforeEach(({ page }) =>
  page.addInitScript(() => {
    const sheet = new CSSStyleSheet()
    sheet.replaceSync('progress:indeterminate { appearance: none }')
    document.adoptedStyleSheets = [sheet]
  }),
)

const photos = (folder: string) =>
  filesIn(dataDir, 'teach', folder).filter((it) => it.endsWith('.jpg'))
const print = (line: string) => process.stdout.write(`${line}\n`)

/** Takes a screenshot in each language, with an element at the top. */
async function look(review: ReviewPage, name: string, top?: Locator) {
  if (!screenshotDir) return
  await top?.evaluate((it) => it.scrollIntoView())
  for (const language of ['en', 'zh']) {
    await review.page.waitForFunction(() =>
      [...document.images].every(
        (it) =>
          it.complete ||
          !it.checkVisibility() ||
          Math.abs(it.getBoundingClientRect().top) > innerHeight,
      ),
    )
    await review.screenshot(`images-${name}-${language}`)
    await review.toggleLanguageAndTheme()
  }
}

async function teachFirst(review: ReviewPage, name: string, good: string[]) {
  const { page } = review
  await beginProduct(page, name, good[0], /^Surface/)
  await page.getByLabel('Images of good parts').setInputFiles(good.slice(1))
  await expect(page.getByText(`${good.length} good, 0 bad`)).toBeVisible()
  await chooseGrade(review, 'fine')
  await review.button('Teach').click()
  await expect(review.button('Create and test')).toBeEnabled(long)
  await look(review, `${name}-taught`)
  await review.button('Create and test').click()
  await expectTested(review)
}

/** The mistakes on the commutator's 79 test images, once a table counts them all. */
async function mistakesIn(page: Page, table: string) {
  const cells = countsOf(page, table)
  await expect(cells).toHaveText([/ of 40$/, / of 39$/], long)
  const [flagged, missed] = (await cells.allInnerTexts()).map((it) => parseInt(it))
  return { flagged, missed }
}

async function markCracks(review: ReviewPage) {
  const { images, annotations } = JSON.parse(
    readFileSync(join(dataDir, 'teach/commutator/train/defect/annotations.json'), 'utf8'),
  ) as {
    images: { id: number; file_name: string; width: number; height: number }[]
    annotations: { image_id: number; bbox: number[] }[]
  }
  await review.button('Mark the defects in 9 images').click()
  for (let n = 1; n <= 9; n++) {
    await expect(review.dialog).toContainText(`Image ${n} of 9`)
    const name = await review.dialog.getByRole('heading').innerText()
    const { id, width, height } = images.find((it) => it.file_name === name)!
    for (const { bbox } of annotations.filter((it) => it.image_id === id)) {
      await drawBox(review, [width, height], bbox)
    }
    if (n === 1) await look(review, 'mark')
    await review.button(n < 9 ? 'Next' : 'Close').click()
  }
}

/** One drag to the right, which stops as soon as the counts beside the chart are good enough. */
async function dragUntil(page: Page, maxFlagged: number) {
  const slider = page.getByRole('slider', { name: 'Review at' })
  await page.locator('.thresholds').evaluate((it) => it.scrollIntoView())
  const axis = (await slider.locator('..').boundingBox())!
  const { x, y } = (await slider.getByText('Review at').boundingBox())!
  await page.mouse.move(x + 9, y + 9)
  await page.mouse.down()
  for (let step = 1; step <= 40; step++) {
    const before = await slider.getAttribute('aria-valuenow')
    await page.mouse.move(x + 9 + (step * axis.width) / 100, y + 9)
    await expect(slider).not.toHaveAttribute('aria-valuenow', before!)
    if ((await mistakesIn(page, 'At this threshold')).flagged <= maxFlagged) break
  }
  await page.mouse.up()
  print(`dragged to ${await slider.getAttribute('aria-valuenow')}`)
}

async function openFolder(review: ReviewPage): Promise<string> {
  await openTab(review.page, 'Run')
  await review.button('Use a folder').click()
  return review.page.getByTestId('folder').innerText()
}

async function resultsOf(node: AssayNode, count: number): Promise<Result[]> {
  const list = () => node.results('page_size=1000')
  await expect.poll(async () => (await list()).length, { ...long, intervals: [2000] }).toBe(count)
  await node.waitForImages()
  return list()
}

/** Encodes a photo again: as a PNG, or mirrored and with a supplier's ink stamp. */
async function convert(page: Page, file: string, to: 'stamped' | 'png'): Promise<Buffer> {
  const url = await page.evaluate(
    async ([base64, kind]) => {
      const image = await createImageBitmap(
        new Blob([Uint8Array.from(atob(base64), (it) => it.charCodeAt(0))]),
      )
      const canvas = Object.assign(document.createElement('canvas'), {
        width: image.width,
        height: image.height,
      })
      const context = canvas.getContext('2d')!
      if (kind === 'png') {
        context.drawImage(image, 0, 0)
        return canvas.toDataURL()
      }
      context.scale(-1, 1)
      context.drawImage(image, -image.width, 0)
      context.resetTransform()
      context.lineWidth = 6
      context.arc(image.width / 2, 120, 60, 0, 2 * Math.PI)
      context.rect(image.width / 2 - 30, 105, 60, 30)
      context.stroke()
      return canvas.toDataURL('image/jpeg', 0.95)
    },
    [readFileSync(file, 'base64'), to],
  )
  return Buffer.from(url.split(',')[1], 'base64')
}

/** Plays the operator, who knows the truth from the serial. */
async function decide(node: AssayNode, result: Result) {
  const isBad = result.frame.serial.includes('defect')
  const called = calledDefects(result).map(({ id }) => ({
    id: `${id}`,
    defectId: id,
    kind: isBad ? Kind.real : Kind.falseCall,
  }))
  const dispositions =
    called.length > 0 ? called : [{ id: 'part', kind: isBad ? Kind.judgedBad : Kind.judgedGood }]
  await node.post(`v1/results/${result.id}/dispositions`, { operator: 'Wang Fang', dispositions })
}

test('commutators are taught, tested, improved, run and learned', async ({
  node,
  page,
  review,
}) => {
  const job = await Journey.start(page, node.url)
  const result = review.section('Test result')
  const top = page.locator('.card-stack').first()

  const first = await test.step('teach, add the test images, and see the mistakes', async () => {
    await teachFirst(review, 'commutator', photos('commutator/train/good'))
    await addImages(page, 'good', 'testing', photos('commutator/test/good'))
    await addImages(page, 'bad', 'testing', photos('commutator/test/defect'))
    await look(review, 'testing')
    const mistakes = await mistakesIn(page, 'Test result')
    await expect(tilesOf(page, 'Mistakes').first()).toBeInViewport()
    await expect(page.locator('.product-quality')).toContainText('of 39, false calls')
    await job.endJob('see the mistakes', 14)
    await look(review, 'mistakes')
    await job.uncounted(async () => {
      await tilesOf(page, 'Mistakes').first().click()
      await expect(page.getByLabel('Heatmap')).toBeChecked()
      await look(review, 'mistake')
      await review.button('Close').click()
    })
    return mistakes
  })
  print(`good parts only: ${JSON.stringify(first)}`)

  let share = ''
  const dragged = await test.step('add bad parts, teach again, drag, and release', async () => {
    await addImages(page, 'bad', 'teaching', photos('commutator/train/defect'))
    await expect(page.getByText('they keep their use')).toContainText('001.jpg')
    await job.uncounted(() => markCracks(review))
    await teachAgain(review)
    await look(review, 'draft', top)
    await expect(page.locator('.thresholds')).toContainText('commutator, version 2')
    print(`with bad parts: ${JSON.stringify(await mistakesIn(page, 'At this threshold'))}`)
    await dragUntil(page, 2)
    const mistakes = await mistakesIn(page, 'At this threshold')
    print(`after the drag: ${JSON.stringify(mistakes)}`)
    await review
      .button(/^Good, 0/)
      .last()
      .click()
    await expect(tilesOf(page, /^Good, 0/)).not.toHaveCount(0)
    await look(review, 'threshold', page.locator('.thresholds'))
    const promise = await page.getByText('the new model may also flag').innerText()
    print(promise)
    share = /[\d.]+\s%/.exec(promise)![0]
    await releaseDraft(review, 'Taught with cracks')
    await job.endJob('improve and release', 12)
    expect(mistakes.flagged).toBeLessThanOrEqual(4)
    expect.soft(mistakes.missed).toBeLessThanOrEqual(first.missed)
    expect
      .soft(readFileSync(node.modelPath('commutator@2', 'model.yaml'), 'utf8'))
      .toContain('grade fine')
    return mistakes
  })

  const folder = await test.step('a station gives the predicted verdicts', async () => {
    await expect(result).not.toContainText('→')
    await expect.poll(() => mistakesIn(page, 'Test result')).toEqual(dragged)
    for (const more of await result.getByRole('button', { name: 'Show more' }).all()) {
      await more.click()
    }
    const tiles = await tilesOf(page, 'Mistakes')
      .filter({ hasNotText: 'For teaching' })
      .allInnerTexts()
    const predicted = tiles.map(
      (it) => `${it.includes('False call') ? 'good' : 'defect'}-${it.slice(0, 3)}`,
    )
    const path = await openFolder(review)
    for (const kind of ['good', 'defect']) {
      for (const file of photos(`commutator/test/${kind}`)) {
        copyFileSync(file, join(path, `${kind}-${basename(file)}`))
      }
    }
    const wrong = (await resultsOf(node, 79))
      .filter(
        ({ frame, effective }) =>
          effective.verdict !==
          (frame.serial.startsWith('good') ? 'VERDICT_PASS' : 'VERDICT_REVIEW'),
      )
      .map(({ frame }) => frame.serial)
    print(`misjudged at the station: ${wrong.sort()}; predicted: ${predicted.sort()}`)
    expect.soft(wrong).toEqual(predicted)
    await look(review, 'station')
    return path
  })

  await test.step('learning keeps the choice, and is rolled back', async () => {
    // Test images are never learned, and the data set has no further parts. So mirror images with a harmless stamp
    // stand in for a new lot that causes false calls.
    for (const file of photos('commutator/train/good').slice(0, 12)) {
      writeFileSync(join(folder, `stamped-${basename(file)}`), await convert(page, file, 'stamped'))
    }
    const falseCalls = (await resultsOf(node, 91)).filter(
      (it) => it.frame.serial.startsWith('stamped') && calledDefects(it).length > 0,
    )
    print(`false calls in the new lot: ${falseCalls.length} of 12`)
    expect(falseCalls).not.toEqual([])
    for (const it of await node.openResults()) await decide(node, it)
    await openTab(page, 'Images')
    const version = await teachWithDecisions(review)
    const learning = page.locator('.collection-teaching')
    await learning.getByText('About this comparison').click()
    const report = await learning.textContent()
    print(report!)
    expect.soft(report).toContain(`The review share is ${share}`)
    expect.soft(report).toContain('reserved for testing')
    await look(review, 'learned', learning)
    await releaseDraft(review, 'Stamps are harmless')
    await expect(page.locator('.thresholds')).toContainText(`commutator, version ${version}`, long)
    const learned = await mistakesIn(page, 'Test result')
    print(`after learning: ${JSON.stringify(learned)}`)
    expect.soft(learned.flagged).toBeLessThanOrEqual(dragged.flagged + 2)

    await openTab(page, 'Versions')
    await expect(page.getByRole('row', { name: /^Version 3 Active/ })).toBeVisible()
    await review.button('Roll back').click()
    await review.dialog.getByLabel('Reason').fill('Back to my own model')
    await page.keyboard.press('Enter')
    // A slow machine cannot try all confirmed defects in five seconds, and the node then asks for a consent.
    const consent = review.dialog.getByLabel('I accept that')
    const rolledBack = page.getByRole('row', { name: /^Version 4 Active/ })
    await expect(consent.or(rolledBack)).toBeVisible(long)
    if (await consent.isVisible()) {
      await consent.check()
      await page.keyboard.press('Enter')
    }
    await expect(
      page.getByRole('table', { name: 'Released versions' }).locator('tbody tr'),
    ).toHaveText([
      /^Version 4ActiveRollback.*commutator, version 2/,
      new RegExp(`^Version 3.*Model.*commutator, version ${version}`),
      /^Version 2.*Model · Threshold.*commutator, version 2/,
      /^Version 1/,
    ])
    await job.endJob('run, learn and roll back', Infinity)
    await look(review, 'versions')
    await openTab(page, 'Images')
    await expect(page.locator('.thresholds')).toContainText('commutator, version 2')
    await expect.poll(() => mistakesIn(page, 'Test result'), long).toEqual(dragged)
  })
  await page.getByRole('link', { name: 'Products' }).click()
  await expect(page.getByRole('link', { name: 'commutator Active' })).toContainText(
    /of 91 parts.*Missed \d+ of 87, false calls/,
  )
  await look(review, 'products')
})

test('capsules are collected from a folder, confirmed and taught', async ({
  node,
  page,
  review,
}) => {
  const good = photos('capsule/train/good')
  const job = await Journey.start(page, node.url)
  const result = review.section('Test result')
  await teachFirst(review, 'capsule', good.slice(0, 20))
  await job.endJob('first teaching', 14)
  await expect(result).toContainText('Teach more good parts')

  await review.button('Collect from the line').click()
  await page.getByLabel('Number of parts').fill('140')
  await look(review, 'collect')
  await review.button('Collect the next 140 parts').click()
  await expect(page.getByText('Waiting for 140 more parts')).toBeVisible()
  const folder = await openFolder(review)
  // These JPEGs are smaller than a reduced image, so a node keeps them whole anyway (ADR 0132). A PNG arrives as raw pixels, as from a camera.
  const send = async (files: string[], prefix = '') => {
    for (const file of files) {
      writeFileSync(
        join(folder, `${prefix}${basename(file, '.jpg')}.png`),
        await convert(page, file, 'png'),
      )
    }
  }
  await send(good.slice(20))
  job.clicks.push('(copy the files)')
  const formatsOf = (results: Result[]) => results.map(({ image }) => image?.format)
  expect(new Set(formatsOf(await resultsOf(node, 140)))).toEqual(new Set(['IMAGE_FORMAT_RAW']))
  // Once it has collected 140, the node keeps passed frames reduced again. Taught parts are sure to pass.
  await send(good.slice(0, 6), 'later-')
  const later = formatsOf((await resultsOf(node, 146)).slice(0, 6))
  print(`later frames: ${later}`)
  expect(later).toContain('IMAGE_FORMAT_REDUCED')

  await openTab(page, 'Images')
  await expect(page.getByRole('heading', { name: /^\d+ images to confirm/ })).toBeVisible(long)
  await expect(review.button(/^Confirm these/)).toBeEnabled(long)
  const scores = (await tilesOf(page, 'Collected images').locator('b').allInnerTexts()).map(Number)
  expect(scores).toEqual(scores.toSorted((a, b) => b - a))
  await look(review, 'confirm')
  const passed = (await resultsOf(node, 146))
    .slice(6, 146)
    .filter(({ effective }) => effective?.verdict === 'VERDICT_PASS').length
  for (let left = passed; left > 0; left -= 48) {
    await review
      .section(`${left} ${left > 1 ? 'images' : 'image'} to confirm`)
      .getByRole('button', { name: /^Confirm these/ })
      .click()
  }
  await expect(review.button(`For teaching ${20 + passed}`)).toBeVisible()
  const singleClicks = await confirmNotPassed(review, 140 - passed)
  await expect(review.button('For teaching 160')).toBeVisible()
  await teachAgain(review)
  await expect(countsOf(page, 'At this threshold', 'Taught images')).toHaveText([/ of 1[56]\d$/])
  print(
    `capsules flagged, held out: ${await countsOf(page, 'Test result', 'Taught images').innerText()}`,
  )
  await expect(result).toContainText('Add more bad parts')
  await expect(result).not.toContainText('Teach more good parts')
  await look(review, 'capsules', page.locator('.card-stack').first())
  await job.endJob('collect, confirm and teach again', 14 + singleClicks)
})
