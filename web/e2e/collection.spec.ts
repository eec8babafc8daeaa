// A product's collection, on rendered covers. collection-photos.spec.ts does the same jobs on real images.
import { basename } from 'node:path'
import { auditConsole } from './support/audit.ts'
import {
  addImages,
  confirmNotPassed,
  countsOf,
  drawBox,
  expectTested,
  teachAgain,
  tilesOf,
  wordsShown,
} from './support/collection.ts'
import { expect, test } from './support/fixtures.ts'
import { openTab } from './support/journey.ts'
import { chooseGrade, dropImages, filesIn, submit, teachingHash } from './support/teaching.ts'

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
    },
  },
})

test('images are tested, relabelled, collected and taught on one tab', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const covers = (kind: string) => filesIn(node.path('covers', kind))
  const [mislabelled, ...bad] = covers('defective')
  const advice = page.getByRole('list', { name: 'What would help next' })
  const giveReason = async (title: string) => {
    const dialog = page.getByRole('dialog', { name: title })
    await dialog.getByLabel('Reason').fill('A test')
    await page.keyboard.press('Enter')
    await expect(dialog).toBeHidden()
  }
  await review.open(node, { hash: teachingHash('lid') })
  await chooseGrade(review, 'fast')
  await page.getByLabel('Seconds from one part').fill('60')
  await dropImages(review, covers('good').slice(0, 10))
  await submit(review, 'Teach')
  await submit(review, 'Create and test')

  await test.step('a wrong label is the first mistake', async () => {
    await addImages(page, 'good', 'testing', [mislabelled])
    await addImages(page, 'bad', 'testing', bad)
    await expectTested(review, 14)
    await expect(countsOf(page, 'Test result')).toHaveText(['1 of 1', '0 of 3'])
    const mistake = tilesOf(page, 'Mistakes').first()
    await expect(mistake.locator('rect').first()).toBeVisible()
    await expect(mistake.locator('img')).toHaveAttribute('src', /box=/)
    await expect(mistake.locator('img')).not.toHaveJSProperty('naturalWidth', 0)
    const quality = page.getByText(/^Missed 0 of 3, false calls \d+ of 11$/)
    const limit = page.getByText('Up to 7 in 10 bad parts could be missed.')
    await expect(quality).toBeVisible()
    await expect(limit).toBeHidden()
    await auditConsole(review, 'images-covers')
    await quality.click()
    await expect(limit).toBeVisible()
    await quality.click()
    await page.getByText('What would help next').click()
    await expect(advice).toContainText(/good parts. You have 10.*bad parts.*You have 3/)
    await mistake.click()
    await expect(review.dialog).toContainText(basename(mislabelled))
    await expect(review.dialog.getByLabel('Heatmap')).toBeChecked()
    await review.button('Label as bad').click()
  })

  await test.step('removing a box needs a reason', async () => {
    await page.getByLabel('Mark defects').check()
    await drawBox(review, [480, 480], [200, 200, 60, 40])
    await drawBox(review, [480, 480], [100, 300, 40, 40])
    await auditConsole(review, 'images-box', { quick: true })
    const second = await page.locator('.marked-defect').last().getAttribute('points')
    await review.button('Remove box 1').click()
    await giveReason('Remove box 1')
    await expect(page.locator('.marked-defect')).toHaveAttribute('points', second!)
    await review.button('Remove the boxes').click()
    await giveReason('Remove the boxes: 1 image')
    await expect(page.locator('.marked-defect')).toHaveCount(0)
    await review.button('Close').click()
    await expect(countsOf(page, 'Test result')).toHaveText(['0 of 4'])
  })

  await test.step('a test image is taught only once it is moved, with a reason', async () => {
    await addImages(page, 'bad', 'teaching', [bad[0]])
    await expect(page.getByText('they keep their use')).toContainText(basename(bad[0]))
    await review.button('Close the note').click()
    await review.button('Bad 4').click()
    for (const file of bad.slice(0, 2)) await page.getByLabel(`Select ${basename(file)}`).check()
    await review.button('Use for teaching').click()
    await giveReason('Use for teaching: 2 images')
    await expect(review.button('For teaching 12')).toBeVisible()
  })

  await test.step('parts of the line are good only once they are confirmed', async () => {
    await review.button('Collect from the line').click()
    await page.getByLabel('Number of parts').fill('3')
    await review.button('Collect the next 3 parts').click()
    await expect(page.getByText('Waiting for 3 more parts')).toBeVisible()
    await node.stream(covers('good').slice(10, 14), { recipe: 'lid', line: 'L1', station: 'lids' })
    await expectTested(review, 17)
    await expect(review.button('Good 10')).toBeVisible()
    const stopped = await tilesOf(page, 'Images that did not pass').count()
    await review.button(`Confirm these ${3 - stopped} as good`).click()
    await confirmNotPassed(review, stopped)
    await expect(review.button('Good 13')).toBeVisible()
  })

  await test.step('the tab says little until it is asked', async () => {
    await page.reload()
    await expectTested(review, 17)
    await expect(page.getByRole('table', { name: 'At this threshold' })).toBeVisible()
    await expect(page.getByText('Measured on the line')).toBeVisible()
    await expect(page.getByText(/^Missed \d of/).first()).toBeVisible()
    const words = await wordsShown(page)
    process.stdout.write(`${words} words on the tab Images\n`)
    expect(words).toBeLessThanOrEqual(200)
  })

  await test.step('a new model and its threshold are one release', async () => {
    await page.getByLabel('Ignore colour').check()
    await teachAgain(review)
    // Both versions are counted on the same parts.
    await expect(countsOf(page, 'Test result').locator('..')).toHaveText('0 of 2 → 0 of 2')
    await expect(countsOf(page, 'At this threshold', 'Taught images')).toHaveText([
      /of 13$/,
      /of 2$/,
    ])
    await page.getByRole('slider', { name: 'Review at' }).press('ArrowRight')
    await expect(page.getByText('If you teach again')).toBeVisible()
    await page.getByLabel('Reason for the change').fill('More parts')
    for (const consent of await page.getByLabel(/^I accept/).all()) await consent.check()
    await review.button(/^Release the draft/).click()
    await expect(page.getByText('Released. The new version')).toBeVisible()
    await openTab(page, 'Versions')
    await expect(page.getByRole('row', { name: /^Version 2 Active/ })).toContainText(
      /Model · Threshold.*lid, version 2/,
    )
  })

  await test.step('the export warns before the download', async () => {
    const json = { imageBytes: `${2 ** 31}`, roomBytes: `${2 ** 29}`, imagesFit: false }
    await page.route('**/archive/preview', (route) => route.fulfill({ json }))
    await review.button('Export product').click()
    await expect(review.dialog).toContainText(/will not fit.*2048 MiB.*512 MiB/)
    await review.button('Cancel').click()
  })

  await test.step('a dialog that is left by the Back button does not block the page', async () => {
    await openTab(page, 'Images')
    await review.button('Collect from the line').click()
    await page.goBack()
    await expect(page.locator('dialog:modal')).toHaveCount(0)
  })

  await test.step('the editor teaches from the collection too', async () => {
    await openTab(page, 'Editor')
    await review.button('Teach again').click()
    await review.dialog.getByText('Advanced').click()
    await expect(review.dialog.getByLabel('Ignore colour')).toBeChecked()
    await review.dialog.getByRole('button', { name: 'Teach', exact: true }).click()
    await expect(review.dialog).toContainText(/false calls \d+ of 13/)
    await review.button('Done').click()
  })

  await page.getByRole('link', { name: 'Products' }).click()
  const tile = page.getByRole('link', { name: 'lid Active' })
  await expect(tile).toContainText(/L1 \/ lids.* % of 4 parts.*Missed \d of 4.*taught/)
  await expect(tile.locator('img')).not.toHaveJSProperty('naturalWidth', 0)

  await test.step('a part that did not pass is confirmed only singly', async () => {
    await tile.click()
    await openTab(page, 'Images')
    await review.button('Collect from the line').click()
    await page.getByLabel('Number of parts').fill('1')
    await review.button('Collect the next 1 part').click()
    await expect(page.getByText('Waiting for 1 more part')).toBeVisible()
    await node.stream([bad.at(-1)!], { recipe: 'lid', line: 'L1', station: 'lids' })
    const stopped = review.section('1 image that did not pass')
    await expectTested(review, 18)
    await expect(review.button(/^Confirm these/)).toBeHidden()
    await stopped.getByRole('checkbox').check()
    await stopped.getByRole('button', { name: 'Label as good' }).click()
    await expect(stopped).toContainText('so they were not labelled good')
    await review.screenshot('images-not-passed')
    await confirmNotPassed(review, 1)
    await expect(stopped).toBeHidden()
  })
})
