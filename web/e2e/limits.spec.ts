// What "Teach again" says about refused good images, changed labels and the verdict FAIL.
import { readFileSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { addImages, expectTested, long, teachAgain, tilesOf } from './support/collection.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseGrade, dropImages, filesIn, submit, teachingHash } from './support/teaching.ts'

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
    },
  },
})

/** Replaces a JPEG file by a copy that is slightly out of focus. */
async function soften(page: Page, file: string): Promise<void> {
  const url = await page.evaluate(
    async (base64) => {
      const bytes = Uint8Array.from(atob(base64), (it) => it.charCodeAt(0))
      const image = await createImageBitmap(new Blob([bytes]))
      const { width, height } = image
      const canvas = Object.assign(document.createElement('canvas'), { width, height })
      const context = canvas.getContext('2d')!
      context.drawImage(image, 0, 0)
      context.filter = 'blur(2px)'
      context.drawImage(image, 0, 0)
      return canvas.toDataURL('image/jpeg', 0.92)
    },
    readFileSync(file, 'base64'),
  )
  writeFileSync(file, url.split(',')[1], 'base64')
}

test('teaching again offers wider limits, and says what will fail', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const good = filesIn(node.path('covers', 'good'))
  await review.open(node, { hash: teachingHash('lid') })
  await chooseGrade(review, 'fast')
  await page.getByLabel('Seconds from one part').fill('60')
  await dropImages(review, good.slice(0, 10))
  await submit(review, 'Teach')
  await submit(review, 'Create and test')
  await expectTested(review, 10)
  await node.cli(
    'collection threshold lid --review-at 0.5 --reject-at 0.5 --reason eject'.split(' '),
  )
  const softer = good.slice(10, 13)
  for (const file of softer) await soften(page, file)
  await addImages(page, 'good', 'teaching', softer)
  await expect(page.getByText('The line would refuse 3 good images')).toBeVisible(long)

  await teachAgain(review)
  await expect(page.getByText(/% of good parts will fail/)).toBeVisible()
  await expect(tilesOf(page, 'Good images that would be admitted')).toHaveCount(3)
  await auditConsole(review, 'images-limits', { quick: true })
  const widen = review.button('Widen these limits in the draft')
  await page.getByLabel('Lowest sharpness').uncheck()
  await expect(page.getByText('Good images that stay refused: 3')).toBeVisible()
  await expect(widen).toBeHidden()
  await page.getByLabel('Lowest sharpness').check()
  await widen.click()
  await expect(widen).toBeHidden()
  await expectTested(review, 13)
  await review.button('All 13').click()
  await expect(page.getByText('Good images that are refused')).toBeHidden()

  await page
    .getByLabel(/^Select .*000|^Select .*001/)
    .first()
    .check()
  await review.button('Label as bad').click()
  await expect(page.getByText('The label of 1 taught image has changed')).toBeVisible()
  await expect(page.getByText('Teach the product again')).toBeVisible()
})
