// A defect whose image is gone is not cleared unseen.
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Kind } from './support/api.ts'
import { expect, test } from './support/fixtures.ts'

test('a part whose image is gone passes only as a whole, and with a reason', async ({
  node,
  page,
  review,
}) => {
  await node.waitForImages()
  const images = node.path('data', 'images')
  for (const year of readdirSync(images).filter((name) => /^\d+$/.test(name))) {
    rmSync(join(images, year), { recursive: true })
  }
  await review.open(node)
  await expect(review.imagePane).toContainText('The image is lost')
  await expect(review.imagePane).toContainText('cannot be cleared as a false call')
  await expect(review.button(/False call/)).toBeDisabled()
  const serial = await review.currentSerial()
  await review.screenshot('missing-image')
  await review.press('KeyF')
  await expect(review.footer).toContainText('there is no image of this defect')

  await review.toggleLanguageAndTheme()
  await expect(review.imagePane).toContainText('不能判为误报')
  await review.press('Shift+KeyF')
  const dialog = page.getByRole('dialog')
  await expect(dialog.getByRole('button', { name: '记录' })).toBeDisabled()
  await dialog.getByRole('textbox').fill('已用显微镜检查')
  await review.screenshot('missing-image-reason')
  await dialog.getByRole('button', { name: '记录' }).click()

  const decisions = async () =>
    (await node.result(serial)).dispositions.map(({ kind, comment }) => [kind, comment])
  await expect.poll(decisions).toEqual([[Kind.judgedGood, '已用显微镜检查']])
})
