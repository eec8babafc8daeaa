// The filmstrip shows the product's collection, so one upload serves the editor, the test and teaching.
import { rmSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { countsOf, expectTested, long } from './support/collection.ts'
import { addCheck, expectVerdict, panel, placeOf, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, openTab, saveAndRelease } from './support/journey.ts'
import type { AssayNode } from './support/node.ts'
import { chooseGrade } from './support/teaching.ts'

test.use({ viewport: { width: 1280, height: 800 }, nodeSetup: {} })

const side = 480
const size = [side, side]

/** Runs in the page, and returns an image's RGB pixels in base64. */
async function readPixels(url: string): Promise<string> {
  const image = await createImageBitmap(await (await fetch(url)).blob())
  const pen = new OffscreenCanvas(image.width, image.height).getContext('2d')!
  pen.drawImage(image, 0, 0)
  const rgb = pen.getImageData(0, 0, image.width, image.height).data.filter((_, i) => i % 4 < 3)
  return btoa(Array.from(rgb, (it) => String.fromCharCode(it)).join(''))
}

function toBMP(rgb: Buffer): Buffer {
  const header = Buffer.alloc(54)
  header.write('BM')
  // The offsets are those of the file's size, the pixels' start, the header's size, width, height, planes and depth.
  const fields = { 2: 54 + rgb.length, 10: 54, 14: 40, 18: side, 22: -side, 26: 1, 28: 24 }
  for (const [at, value] of Object.entries(fields)) header.writeInt32LE(value, Number(at))
  return Buffer.concat([header, rgb.map((_, i) => rgb[i + 2 - 2 * (i % 3)])])
}

/** Saves a rendered cover under a name such as good-1.bmp. No browser can decode a PPM file. */
async function saveCover(page: Page, node: AssayNode, name: string): Promise<string> {
  const [kind, number, format] = name.split(/[-.]/)
  const url = `${node.url}v1/sample/${kind}/${number}`
  const path = node.path(name)
  if (format === 'jpg') writeFileSync(path, await (await page.request.get(url)).body())
  else {
    const rgb = Buffer.from(await page.evaluate(readPixels, url), 'base64')
    const ppm = Buffer.concat([Buffer.from(`P6\n${side} ${side}\n255\n`), rgb])
    writeFileSync(path, format === 'bmp' ? toBMP(rgb) : ppm)
  }
  return path
}

test('images are uploaded once, and serve the editor, the test and teaching', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  await review.open(node, { hash: 'products?new' })
  const covers = (...names: string[]) => Promise.all(names.map((it) => saveCover(page, node, it)))
  const good = await covers('good-0.bmp', 'good-1.ppm', ...[2, 3, 4, 5].map((n) => `good-${n}.jpg`))
  const bad = await covers(...[0, 1, 2, 3, 4].map((n) => `bad-${n}.jpg`))
  const [unlabelled] = await covers('good-6.jpg')
  const strip = page.getByRole('region', { name: 'Filmstrip' })
  const sample = (name: string) => strip.getByRole('button', { name })

  await test.step('a new product takes its images along when it is first saved', async () => {
    await beginProduct(page, 'lid', good[0], /^Presence/)
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    await review.drag(await placeOf(page, size, 4, 4), await placeOf(page, size, 30, 30))
    await expectVerdict(page, 'PASS')
    await tryFiles(page, good)
    await review.button('Label as good').click()
    await expect(sample('good-1.ppm').locator('canvas')).toHaveJSProperty('width', 128)
    await tryFiles(page, unlabelled)
    await saveAndRelease(page)
    await openTab(page, 'Images')
    await expectTested(review, 7)
    await expect(countsOf(page, 'Test result')).toHaveText([/ of 6$/])
  })

  await test.step('later images join at once, and are still there after a reload', async () => {
    await openTab(page, 'Checks')
    writeFileSync(node.path('broken.bmp'), 'BM')
    await tryFiles(page, [...bad, node.path('broken.bmp')])
    await expect(panel(page)).toContainText(/Not added.*: 1\..*broken\.bmp/)
    await expect(strip).toContainText('5 selected')
    for (const file of [...good, ...bad, unlabelled]) rmSync(file)
    await page.reload()
    await expect(strip).toContainText('8 of 12 judged')
    await review.button('Go on').click()
    await expect(strip).toContainText('12 of 12 judged')
    await sample('good-0.bmp').click()
    await expectVerdict(page, 'PASS')
  })

  await test.step('many are labelled at once, and calling a bad one good needs a reason', async () => {
    await review.button('Show all 12').click()
    await sample('bad-0').click()
    await sample('bad-4').click({ modifiers: ['Shift'] })
    await review.button('Label as bad').click()
    await expect(strip.locator('[data-label=bad]')).toHaveCount(5)
    await expect(strip).toContainText('0 selected')
    await auditConsole(review, 'filmstrip', { quick: true })
    await review.button('Close the grid').click()
    await sample('bad-0').click()
    await review.button('Label as good').click()
    await expect(review.dialog.getByLabel('Reason')).toBeVisible()
    await review.button('Cancel').click()
  })

  await test.step('teaching takes the good ones', async () => {
    await addCheck(review, /^Surface/, size, [40, 40, 440, 440])
    await expect(panel(page).getByRole('combobox', { name: 'Model' })).not.toContainText(
      /pcb-pair|steel/,
    )
    await review.button('Teach').click()
    await chooseGrade(review, 'fast')
    await page.getByLabel('Seconds from one part').fill('60')
    await review.button('Use for teaching').click()
    await review.dialog.getByRole('button', { name: 'Teach', exact: true }).click()
    await expect(review.dialog).toContainText(/false calls \d of 6/i, long)
    await review.button('Done').click()
    // The gate blocks a version that is slower than its budget, which a busy machine must not cause.
    await review.button('Advanced').click()
    await page.getByLabel('Budget, ms').fill('60000')
    await saveAndRelease(page, 'Check the surface')
  })

  await test.step('the chart proposes a threshold, and an escape is accepted once', async () => {
    await openTab(page, 'Images')
    await expectTested(review, 12)
    await expect(countsOf(page, 'At this threshold')).toHaveText([/ of 5$/])
    await page.getByText('About this chart').click()
    await expect(page.getByText('The proposal is to review at')).toBeVisible()
    await page.getByRole('slider', { name: 'Review at' }).press('End')
    await page.getByLabel('Reason for the change').fill('A trial')
    await page.getByLabel(/^I accept: Missed/).check()
    await review.button('Save and release').click()
    await expect(page.getByText('Released. The new version')).toBeVisible(long)
  })
})
