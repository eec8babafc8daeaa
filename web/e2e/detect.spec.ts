// A newcomer clicks the bottles of one real image, and gets a count. See docs/how-to/detect.md.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from '@playwright/test'
import { audit } from './support/audit.ts'
import { long } from './support/collection.ts'
import { auditEditor, expectVerdict, field, panel, tryFiles } from './support/editor.ts'
import { dataDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, runFolder, saveAndRelease } from './support/journey.ts'

const photos = join(dataDir, 'boxes/bottles')
test.skip(!existsSync(photos), 'set INSPECTION_DATA to the folder that has boxes/bottles')
test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: { cameras: true, settings: { 'recipes.dir': '' } },
})

const first = join(photos, 'train/005.jpg')
const second = join(photos, 'train/006.jpg')
const threeBottles = join(photos, 'test/011.jpg')
const twoBottles = join(photos, 'test/004.jpg')

const stage = (page: Page) => page.getByRole('application', { name: /^Image to mark/ })
const boxes = (page: Page) => stage(page).locator('[data-box=label], [data-box=selected]')

/** Where a pixel of the image, which has 640 x 640 px, is on the screen. */
async function at(page: Page, x: number, y: number) {
  const shown = (await stage(page).boundingBox())!
  return { x: shown.x + (x * shown.width) / 640, y: shown.y + (y * shown.height) / 640 }
}

async function click(page: Page, x: number, y: number) {
  const place = await at(page, x, y)
  await page.mouse.click(place.x, place.y)
}

test('real bottles are counted within 25 clicks of an empty node', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const job = await Journey.start(page, node.url)
  const dialog = page.getByRole('dialog', { name: /^Mark the parts for/ })
  const button = (name: string) => dialog.getByRole('button', { name, exact: true })
  const result = dialog.getByRole('region', { name: 'Result of teaching' })

  await test.step('one drag and two clicks mark the bottles', async () => {
    await beginProduct(page, 'bottles', first, /^Count by example/)
    await review.button('Mark the parts').click()
    await expect(button('Teach')).toBeDisabled()
    await review.drag(await at(page, 184, 258), await at(page, 338, 446))
    await click(page, 435, 351)
    await click(page, 62, 354)
    await expect(boxes(page)).toHaveCount(3)
    await expect(dialog).toContainText('the size of a part is not checked')
    await dialog.getByLabel('Name of class 1').fill('bottle')
    await page.keyboard.press('Enter')
    await expect(button('Give the class bottle, key 1')).toBeVisible()
  })

  await test.step('a box can be moved, resized, deleted, and brought back', () =>
    job.uncounted(async () => {
      const place = async (key: string) => Number(await boxes(page).nth(1).getAttribute(key))
      await click(page, 435, 351)
      await review.drag(await at(page, 435, 351), await at(page, 485, 351))
      expect(await place('x')).toBeCloseTo(408, -1)
      await review.drag(await at(page, 562, 445), await at(page, 602, 445))
      expect(await place('width')).toBeCloseTo(194, -1)
      await page.keyboard.press('Delete')
      await expect(boxes(page)).toHaveCount(2)
      for (let step = 0; step < 3; step++) await page.keyboard.press('Control+z')
      await expect(boxes(page)).toHaveCount(3)
      expect(await place('x')).toBeCloseTo(358, -1)
      await audit(review, 'detect-mark')
    }))

  await test.step('the second image comes with proposed boxes', async () => {
    await button('Confirm 3 parts').click()
    await button('Teach').click()
    await expect(result).toContainText('Nothing is tested yet.', long)
    await dialog.getByLabel('Images to mark', { exact: true }).setInputFiles(second)
    await expect(dialog).toContainText('These boxes are proposed.', long)
    await button('Confirm 2 parts').click()
    await button('Teach again').click()
    await expect(result).toContainText(/Found (2 of 2|3 of 3)\./, long)
    await job.uncounted(() => audit(review, 'detect-taught'))
    await button('Done').click()
    await expect(field(page, 'Fewest of “bottle”')).toHaveValue('3')
    await expectVerdict(page, 'PASS')
    await expect(panel(page)).toContainText('no check of foreign or broken parts')
  })

  await test.step('the range of the two images is only offered', async () => {
    await job.uncounted(async () => {
      await expect(panel(page)).toContainText('a wider rule: 2 to 3 of “bottle”')
      await tryFiles(page, twoBottles)
      await expectVerdict(page, 'REVIEW')
      await auditEditor(review, 'detect-offer')
    })
    await review.button('Keep the exact count').click()
  })

  await test.step('the released count fails one bottle too few', async () => {
    await job.uncounted(async () => {
      await expectVerdict(page, 'FAIL')
      await auditEditor(review, 'detect-count')
    })
    await saveAndRelease(page)
    await runFolder(page, [threeBottles, twoBottles])
    await job.finish({ clicks: 25 })
    const { results } = await (await fetch(`${node.url}v1/results`)).json()
    const verdicts = results.map((it: { effective: { verdict: string } }) => it.effective.verdict)
    expect(verdicts.toSorted()).toEqual(['VERDICT_FAIL', 'VERDICT_PASS'])
  })

  await test.step('the review page keeps an image for teaching', async () => {
    const { results } = await (await fetch(`${node.url}v1/results?verdict=FAIL`)).json()
    await page.goto(`${node.url}#results?id=${results[0].id}`)
    await expect(page.getByTestId('counted-part')).toHaveCount(2)
    await review.button(/^Wrong boxes/).click()
    await expect(page.getByText('The image is kept.')).toBeVisible()
    const { items } = await (await fetch(`${node.url}v1/testsets/bottles`)).json()
    expect(items.map((it: { id: string }) => it.id)).toContain(results[0].id)
  })
})

test('a taught finder hands the bottles on to a second check', async ({ node, page, review }) => {
  test.slow()
  await Journey.start(page, node.url)
  await beginProduct(page, 'bottles', threeBottles, /^Several parts/)
  await review.button('Mark the parts').click()
  await review.drag(await at(page, 48, 273), await at(page, 184, 461))
  await click(page, 261, 365)
  await click(page, 450, 365)
  await review.button('Confirm 3 parts').click()
  await review.button('Teach').click()
  await expect(page.getByText('Nothing is tested yet.')).toBeVisible(long)
  await review.button('Done').click()
  await expect(panel(page)).toContainText('The template shows 3 whole objects.', long)
  await expect(page.locator('[data-mark=part]')).toHaveCount(3)
  await auditEditor(review, 'detect-finder')
  await review.button(/^Surface defects/).click()
  await panel(page).getByText('Advanced settings').click()
  // All boxes have one size, so the margin is a quarter of that size, and not a twentieth.
  const margin = Number(await field(page, 'Margin around each, px').inputValue())
  expect(margin).toBeGreaterThan(35)
})

test('marked defects fail a part', async ({ node, page, review }) => {
  test.slow()
  const pits = join(dataDir, 'boxes/ballscrew_pits/train')
  const coco = JSON.parse(readFileSync(join(pits, 'annotations.json'), 'utf8'))
  const [x, y, width, height] = coco.annotations[0].bbox
  const image = coco.images.find(({ id }: { id: number }) => id === coco.annotations[0].image_id)
  const scaled = (px: number, py: number) =>
    at(page, (640 * px) / image.width, (640 * py) / image.height)
  await Journey.start(page, node.url)
  await beginProduct(page, 'spindle', join(pits, image.file_name), /^Known defects/)
  await review.button('Use the whole image').click()
  await review.button('Mark the defects').click()
  await review.drag(await scaled(x, y), await scaled(x + width, y + height))
  await review.button('Confirm 1 defect').click()
  await review.button('Teach').click()
  await expect(page.getByText('Nothing is tested yet.')).toBeVisible(long)
  await review.button('Done').click()
  await expectVerdict(page, 'FAIL')
  await auditEditor(review, 'detect-defects')
})
