// Helpers for a product's tab Images.
import { expect, type Page } from '@playwright/test'
import { placeOf } from './editor.ts'
import { waitTimeout } from './environment.ts'
import type { ReviewPage } from './review-page.ts'

/** For a wait that includes teaching, or judging a whole collection. */
export const long = { timeout: 5 * waitTimeout }

/** Adds labelled files on the tab Images, and waits until the node has them. */
export async function addImages(
  page: Page,
  label: 'good' | 'bad',
  use: 'teaching' | 'testing',
  files: string[],
): Promise<void> {
  const answered = page.waitForResponse('**/v1/testsets/*/files')
  await page.getByLabel('Reserve new images for testing').setChecked(use === 'testing')
  await page.getByLabel(`Images of ${label} parts`).setInputFiles(files)
  await answered
  await expect(page.getByText(/^Adding \d+ image/).filter({ visible: true })).toHaveCount(0)
}

/** Waits until the collection has so many images, and all of them are tested. */
export async function expectTested(
  review: ReviewPage,
  images: number | string = '\\d+',
): Promise<void> {
  await expect(review.button(new RegExp(`^All ${images}$`))).toBeVisible(long)
  await expect(review.page.getByRole('progressbar')).toHaveCount(0, long)
}

export async function teachAgain(review: ReviewPage): Promise<void> {
  const answered = review.page.waitForResponse('**/v1/collections/*/teach', long)
  await review.button('Teach again').click()
  const response = await answered
  expect(response.ok(), response.ok() ? undefined : await response.text()).toBe(true)
  await expect(review.page.getByText('Active version → draft')).toBeVisible()
  await expectTested(review)
}

/**
 * Teaches with the operators' decisions, accepts any outliers, and waits until the draft is tested.
 * Returns the version of the draft's model.
 */
export async function teachWithDecisions(review: ReviewPage): Promise<string> {
  let version = ''
  const press = async (button: string | RegExp) => {
    const answered = review.page.waitForResponse('**/v1/collections/*/teach', long)
    await review.button(button).click()
    const response = await answered
    expect(response.ok(), response.ok() ? undefined : await response.text()).toBe(true)
    version = (await response.json()).model.version
  }
  await press(/^Teach with \d+ decisions?$/)
  const accept = review.button('These parts are good')
  await expect(accept.or(review.page.getByText('Active version → draft'))).toBeVisible(long)
  if (await accept.isVisible()) await press('These parts are good')
  await expect(review.page.getByText('Active version → draft')).toBeVisible()
  await expectTested(review)
  return version
}

/** Releases the draft that the tab Images shows. */
export async function releaseDraft(review: ReviewPage, reason: string): Promise<void> {
  const { page } = review
  await page.getByLabel('Reason for the change').fill(reason)
  for (const consent of await page.getByLabel(/^I accept/).all()) await consent.check()
  await review.button(/^Release the draft/).click()
  const outcome = page.locator('.thresholds').locator('[role=status], [role=alert]')
  expect(await outcome.innerText(long)).toContain('Released.')
}

/** Drags a box in the open image, and waits until the box is saved. The size and the box are in pixels of the image. */
export async function drawBox(review: ReviewPage, size: number[], [x, y, width, height]: number[]) {
  const stage = review.dialog.locator('.drawing').getByRole('application')
  const boxes = review.dialog.locator('.marked-defect')
  const from = await placeOf(review.page, size, x, y, stage)
  const before = await boxes.count()
  await review.drag(from, await placeOf(review.page, size, x + width, y + height, stage))
  await expect(boxes).toHaveCount(before + 1)
}

/** The cells "False calls" and "Missed" of a source in one of the two tables. */
export const countsOf = (page: Page, table: string, source = 'Test images') =>
  page.getByRole('table', { name: table }).getByRole('row', { name: source }).locator('b')

export const tilesOf = (page: Page, name: string | RegExp) =>
  page.getByRole('list', { name }).getByRole('button')

/** Confirms the collected parts that did not pass, one by one. It returns the number of clicks. */
export async function confirmNotPassed(review: ReviewPage, count: number) {
  if (count === 0) return 0
  const { page } = review
  await tilesOf(page, 'Images that did not pass').first().click()
  const dialog = page.getByRole('dialog')
  for (let at = 1; at <= count; at++) {
    await expect(dialog.getByText(`Image ${at} of ${count}`)).toBeVisible()
    await dialog.getByRole('button', { name: 'Label as good' }).click()
  }
  await expect(dialog.getByRole('button', { name: 'Label as good' })).toBeHidden()
  await review.button('Close').click()
  return count + 2
}

/** Counts the words and numbers of a product's header and open tab, however far one must scroll. Folded text does not count. */
export async function wordsShown(page: Page): Promise<number> {
  const text = await page.getByRole('main').innerText()
  return text.split(/\s+/).filter((it) => /[\p{L}\d]/u.test(it)).length
}
