// Teaching cuts out parts whose shape varies, shows what it inspects, and lets the engineer decline.
import { writeFileSync } from 'node:fs'
import { auditConsole, axeViolations } from './support/audit.ts'
import { expectVerdict, panel } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { openTab } from './support/journey.ts'
import { chooseGrade, dropImages, submit, teachingHash } from './support/teaching.ts'

test.use({ viewport: { width: 1440, height: 900 } })

/** Runs in the browser, and returns base64 JPEGs of beans on a green belt. */
function drawBeans(hasEye: boolean): string[] {
  return [0, 1, 2, 3, 4].map((i) => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 400, height: 300 })
    const context = canvas.getContext('2d')!
    context.fillStyle = '#2d7d5a'
    context.fillRect(0, 0, 400, 300)
    context.fillStyle = '#f0c8a0'
    context.ellipse(190 + 5 * i, 150, 76 + 2 * i, 44 - i, 0.4, 0, 2 * Math.PI)
    context.fill()
    if (hasEye) context.clearRect(215 + 5 * i, 145, 40, 45)
    return canvas.toDataURL('image/jpeg').split(',')[1]
  })
}

test('teaching shows its crop, and the editor offers both locators', async ({
  node,
  page,
  review,
}) => {
  await review.open(node, { hash: teachingHash('bean') })
  const files = (await page.evaluate(drawBeans, false)).map((jpeg, i) => {
    writeFileSync(node.path(`bean-${i}.jpg`), jpeg, 'base64')
    return node.path(`bean-${i}.jpg`)
  })
  await chooseGrade(review, 'fast')
  await dropImages(review, files)
  await submit(review, 'Teach')
  const cutOut = page.getByText('Each part is found by its silhouette')
  await cutOut.scrollIntoViewIfNeeded()
  await auditConsole(review, 'teach-silhouette', { findFaults: axeViolations })

  await submit(review, 'Keep the background')
  await expect(page.getByText('The background is hidden')).toBeHidden()
  await submit(review, 'Hide the background')
  await expect(page.getByText('The background is hidden')).toBeVisible()

  await submit(review, 'Inspect the whole image')
  await expect(page.getByText('The whole image is inspected')).toBeVisible()
  await review.button('Draw a box around what matters').click()
  await review.button('Type the edges').click()
  await page.getByRole('dialog').getByLabel('Right').fill('320')
  await page.getByRole('dialog').getByLabel('Bottom').fill('240')
  await review.screenshot('teach-draw-box')
  await submit(review, 'Teach with this box')
  await page.getByText('Only your box is inspected').scrollIntoViewIfNeeded()
  await review.screenshot('teach-box')
  await submit(review, 'Remove the box')
  await submit(review, 'Cut the part out')
  await expect(cutOut).toBeVisible()
  await submit(review, 'Create product')

  await openTab(page, 'Editor')
  await expect(page.locator('.canvas-title')).toContainText('bean-0.jpg')
  await expectVerdict(page, 'PASS')
  await review.button('Add a check').click()
  await expect(panel(page)).toContainText('could therefore not follow the part')
  await expect(review.button(/^Is the colour/)).toBeHidden()
  await review.screenshot('product-cut-out')
  await review.button('Change how the part is located').click()
  await expect(page.locator('.canvas-title')).toContainText('this one is cut out')
  await expect(review.button(/^Parts whose shape varies/)).toHaveAttribute('aria-pressed', 'true')
  await expect(page.getByLabel('Hide the background')).toBeChecked()
  await page.getByText('Limits of the search').click()
  await page.getByLabel('Largest length').fill('200')
  await auditConsole(review, 'product-silhouette', { findFaults: axeViolations })
  await page.getByLabel('Symmetry').selectOption('')
  await review.button('Add a check').click()
  await expect(review.button(/^Is the colour/)).toBeVisible()
  await expect(review.button(/^Is the level.* Not available with a silhouette/)).toBeDisabled()
  await expect(page.getByText('not exact enough to measure a level')).toBeInViewport()
  await review.screenshot('editor-add-silhouette')
  await review.button('Change how the part is located').click()
  await review.button(/Parts of an exact shape/).click()
  await expect(review.button(/^Parts of an exact shape/)).toHaveAttribute('aria-pressed', 'true')
  await expect(page.getByLabel('Largest length')).toBeHidden()
  await page.getByLabel('Symmetry').selectOption('2')
  await page.getByLabel('Number of poses').fill('36')
  await expect(page.getByLabel('Symmetry')).toHaveValue('36')
})

test('parts that point the same way get an angle limit, which one click lifts', async ({
  node,
  page,
  review,
}) => {
  await review.open(node, { hash: teachingHash('bean') })
  const files = (await page.evaluate(drawBeans, true)).map((jpeg, i) => {
    writeFileSync(node.path(`bean-${i}.jpg`), jpeg, 'base64')
    return node.path(`bean-${i}.jpg`)
  })
  await chooseGrade(review, 'fast')
  await dropImages(review, files)
  await submit(review, 'Teach')
  await page.getByText('All good parts point the same way').scrollIntoViewIfNeeded()
  await review.screenshot('teach-angle')
  await submit(review, 'Allow any angle')
  await expect(page.getByText('Parts may lie at any angle, as you have chosen')).toBeVisible()
})
