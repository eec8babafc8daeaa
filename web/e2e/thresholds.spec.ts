// An engineer changes thresholds and exports records.
import { appendFileSync, readFileSync } from 'node:fs'
import type { Locator, Page } from '@playwright/test'
import type { ListRecipesResponse } from '../src/wire.gen.ts'
import { allFaults, auditConsole } from './support/audit.ts'
import { decideByTruth, inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'

test.use({
  nodeSetup: {
    prepare: (node) => renderBoards(node, 24),
    async populate(node) {
      const boards = readBoards(node)
      await inspectBoards(node, boards)
      for (const [index, board] of boards.entries()) {
        if (index % 6 === 5) continue // some stay undecided
        await decideByTruth(node, await node.result(board.serial), board)
      }
    },
  },
  viewport: { width: 1440, height: 900 },
})

const save = 'Save and release'
const recipeFile = (node: AssayNode) => node.path('recipes', `${recipe}.yaml`)
const reviewSlider = (page: Page) => page.getByRole('slider', { name: 'Review at' })
const rejectSlider = (page: Page) => page.getByRole('slider', { name: 'Fail at' })
const valueOf = async (slider: Locator) => Number(await slider.getAttribute('aria-valuenow'))
const commentsIn = (text: string) => text.match(/#.*/g) ?? []

/** Reads a figure from the forecast's column "New". */
function forecast(page: Page, figure: string): Promise<string> {
  const has = page.getByRole('rowheader', { name: figure, exact: true })
  return page.getByRole('row').filter({ has }).getByRole('cell').last().innerText()
}

test.beforeEach(async ({ node, page, review }) => {
  await review.open(node, { hash: `products/${recipe}/thresholds?class=short` })
  await expect(reviewSlider(page)).toBeVisible()
  await expect(page.getByRole('progressbar')).toBeHidden()
})

test('sliders move by pointer and keyboard, and a saved revision does what was forecast', async ({
  node,
  page,
  review,
}) => {
  const oldText = readFileSync(recipeFile(node), 'utf8')
  const reviewAt = reviewSlider(page)
  const rejectAt = rejectSlider(page)
  const oldReviewAt = await valueOf(reviewAt)
  const oldRejectAt = await valueOf(rejectAt)

  const axis = (await rejectAt.locator('..').boundingBox())!
  const handle = (await rejectAt.getByText('Fail at').boundingBox())!
  const from = { x: handle.x + 9, y: handle.y + 9 }
  await review.drag(from, { x: from.x + 0.2 * axis.width, y: from.y - 200 })
  await expect.poll(() => valueOf(rejectAt)).toBeCloseTo(oldRejectAt + 0.2, 6)
  for (const key of ['PageUp', 'ArrowLeft', 'Shift+ArrowRight']) await reviewAt.press(key)
  await expect.poll(() => valueOf(reviewAt)).toBeCloseTo(oldReviewAt + 0.1 - 0.01 + 0.001, 6)

  await expect(review.button(save)).toBeDisabled()
  await page.getByLabel('Reason for the change').fill('Operators check weak shorts')
  await page.getByText('Confidence and details').click()
  const expectedRow = [
    'current',
    await valueOf(reviewAt),
    await valueOf(rejectAt),
    await forecast(page, 'Passed'),
    await forecast(page, 'Flagged for review'),
    await forecast(page, 'Failed'),
    0, // unknown
    await forecast(page, 'Missed'),
  ]
  await review.button(save).click()
  // The node started from a copy of its data, and revision numbers jump after a restore.
  await expect(page.getByText('Released. The new version is active')).toBeVisible()
  const { revision } = (await node.get<ListRecipesResponse>('v1/recipes')).recipes[0].ref
  expect(revision).toBeGreaterThan(1)

  await expect.poll(() => node.cli(['thresholds', recipe])).toContain(`revision ${revision}`)
  const report = await node.cli(['thresholds', recipe, '--class=short'])
  expect(report).toMatch(new RegExp(expectedRow.join(' +')))
  expect(report).toMatch(/^proposed +0\.\d.*Li Na: set short to .*: Operators check weak shorts/ms)
  // The new revision keeps the comments, and the node leaves its file alone.
  expect(commentsIn(await node.cli(['recipes', recipe]))).toEqual(commentsIn(oldText))
  expect(readFileSync(recipeFile(node), 'utf8')).toBe(oldText)
})

test('missing defects needs consent, and a change by somebody else is not overwritten', async ({
  node,
  page,
  review,
}) => {
  const main = page.getByRole('main')
  await page.setViewportSize({ width: 820, height: 1100 })
  await page.getByLabel('Fail automatically').uncheck()
  await reviewSlider(page).press('End')
  await page.getByLabel('Reason for the change').fill('trial')
  await expect(review.button(save)).toBeDisabled()
  await page.getByLabel(/^I accept: (Missed|Defect missed)/).check()

  // The page would soon load the new revision by itself, so hold the scores back until the save has been refused.
  let releaseScores!: () => void
  const held = new Promise<void>((resolve) => (releaseScores = resolve))
  await page.route(/\/scores\b/, (route) => held.then(() => route.continue()))
  appendFileSync(recipeFile(node), '# by hand\n')
  await expect.poll(() => node.cli(['recipes', recipe])).toContain('# by hand')
  await review.button(save).click()
  await expect(page.getByText('Somebody has changed this meanwhile.')).toBeVisible()
  expect(await main.evaluate((element) => element.scrollWidth - element.clientWidth)).toBe(0)
  await review.screenshot('thresholds-stale')
  expect(await allFaults(page)).toEqual([])
  expect(await node.cli(['recipes', 'versions', recipe])).not.toContain('trial')

  // The other person's revision arrives. What was typed stays, but the consent was given to other figures.
  await page.getByText('About this chart').click()
  await review.button('Reload').click()
  releaseScores()
  await expect(page.getByLabel(/^I accept: (Missed|Defect missed)/)).not.toBeChecked()
  await expect(page.getByLabel('Reason for the change')).toHaveValue('trial')
  await expect(page.getByLabel('Fail automatically')).not.toBeChecked()
})

test('a release rule keeps new thresholds as a draft, also with consent', async ({
  node,
  page,
  review,
}) => {
  appendFileSync(recipeFile(node), 'release: {max_escapes: 0}\n')
  // The gate first replays the confirmed defects.
  await expect.poll(() => node.cli(['recipes', recipe])).toContain('release: {')
  await page.reload()
  await page.getByLabel('Fail automatically').uncheck()
  await reviewSlider(page).press('End')
  await page.getByLabel('Reason for the change').fill('trial')
  // The collection is being tested with the new revision, and new figures withdraw the consent.
  await expect(async () => {
    await page.getByLabel(/^I accept: /).check()
    await review.button(save).click({ timeout: 10_000 })
  }).toPass()
  await expect(page.getByText(/has a release rule.* kept as a draft/)).toBeVisible()
  expect(await node.cli(['drafts'])).toContain('blocked')
  expect(await node.cli(['recipes', 'versions', recipe])).not.toContain('trial')
})

test.describe('without saving', () => {
  test.use({ shareNode: true })

  test('the editor and the export dialog are accessible in both languages and themes', async ({
    page,
    review,
  }) => {
    await page.getByLabel('Fail automatically').uncheck()
    await review.button('Use the proposal').click()
    await expect(rejectSlider(page)).toBeVisible()
    await page.locator('.thresholds').evaluate((it) => it.scrollIntoView())
    await auditConsole(review, 'thresholds')
    await review
      .button(/^Undecided, /)
      .first()
      .click()
    const image = page
      .getByRole('list', { name: /^Undecided, / })
      .locator('img')
      .first()
    await image.scrollIntoViewIfNeeded()
    await expect(image).not.toHaveJSProperty('naturalWidth', 0)

    await review.chooseInMenu('Export')
    await expect(review.dialog).toBeVisible()
    await auditConsole(review, 'export')
  })

  test('the page downloads what the command writes, and training data', async ({
    node,
    page,
    review,
  }) => {
    const download = async (content: string, format?: string) => {
      await review.chooseInMenu('Export')
      await review.dialog.getByLabel('Content').selectOption({ label: content })
      if (format) await review.dialog.getByLabel('Format').selectOption(format)
      const started = page.waitForEvent('download')
      await review.button('Download').click()
      return readFileSync(await (await started).path(), 'utf8')
    }

    const fromCli = await node.cli(['export', 'defects', `--recipe=${recipe}`, '--out=-'])
    expect(await download('Defects', 'csv')).toBe(fromCli)
    expect(await download('Defects')).toContain('xl/workbook.xml')

    const archive = await download('Training data')
    const hasImagesAndLabels = /images\/\w{32}\.jpg.*"bbox".*"name":"short"/s.test(archive)
    expect(hasImagesAndLabels).toBe(true)

    await review.chooseInMenu('Export')
    await review.dialog.getByLabel(/^From/).fill('2026-01-01T08:00')
    await review.dialog.getByLabel(/^Until/).fill('2026-01-01T08:00')
    await review.button('Download').click()
    await expect(review.dialog.getByRole('alert')).toContainText('is not before')
  })
})
