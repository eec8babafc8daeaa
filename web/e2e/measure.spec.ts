// A newcomer counts and measures real parts, from an empty node to the recorded result.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from '@playwright/test'
import { auditEditor, bar, expectVerdict, field } from './support/editor.ts'
import { marks, panel, shareOfWindow, tryFiles } from './support/editor.ts'
import { dataDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, runFolder, saveAndRelease } from './support/journey.ts'

const photos = join(dataDir, 'gauging')
test.skip(!existsSync(photos), 'set INSPECTION_DATA to the folder that has gauging/')
test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '' }, cameras: true },
})

const recorded = (page: Page) => page.getByRole('region', { name: 'Result', exact: true })

/** Runs in the page. Covers the upper green sweet with the background's colour. Both images are in base64. */
async function paintOut(png: string): Promise<string> {
  const image = await createImageBitmap(
    new Blob([Uint8Array.from(atob(png), (it) => it.charCodeAt(0))]),
  )
  const canvas = Object.assign(document.createElement('canvas'), {
    width: image.width,
    height: image.height,
  })
  const pen = canvas.getContext('2d')!
  pen.drawImage(image, 0, 0)
  pen.fillStyle = '#fcfcfc'
  pen.fillRect(235, 85, 70, 70)
  return canvas.toDataURL().split(',')[1]
}

test('sweets are counted in 12 clicks, with no number typed', async ({ node, page, review }) => {
  const good = join(photos, 'count/sweets.png')
  const bad = node.path('thirteen.png')
  writeFileSync(bad, await page.evaluate(paintOut, readFileSync(good, 'base64')), 'base64')
  const job = await Journey.start(page, node.url)

  await beginProduct(page, 'sweets', good, /^Count by contrast/)
  await expectVerdict(page, 'PASS')
  await expect(marks(page, 'object')).toHaveCount(14)
  await expect(field(page, 'Fewest objects')).toHaveValue('14')
  await expect(
    panel(page).getByText('proposed', { exact: true }).filter({ visible: true }),
  ).toHaveCount(6)

  await tryFiles(page, bad)
  await expectVerdict(page, 'FAIL')
  await expect(marks(page, 'object')).toHaveCount(13)
  await expect(bar(page, 'Count').getByRole('img')).toHaveAccessibleName('Fail (expected 14)')
  await auditEditor(review, 'editor-sweets')

  await saveAndRelease(page)
  await runFolder(page, [good, bad])
  await expect(recorded(page)).toContainText(/Fail.*Count\s*13/s)
  await job.finish({ clicks: 12, numbers: 0 })
  expect((await node.results()).map((it) => it.effective.verdict).sort()).toEqual([
    'VERDICT_FAIL',
    'VERDICT_PASS',
  ])
})

test('a washer is gauged in 18 clicks, and a reject shows its cause', async ({
  node,
  page,
  review,
}) => {
  const [master, good, burred] = ['01', '05', '12'].map((it) => join(photos, `washers/${it}.png`))
  const job = await Journey.start(page, node.url)

  await beginProduct(page, 'washer', master, /^A dimension/)
  await expectVerdict(page, 'PASS')
  await field(page, 'Scale').fill('57.5')
  await field(page, 'True size').fill('23.6644')
  await expect(bar(page, 'Diameter')).toContainText(/23\.6[45]\d* mm/)
  await review.button('Use this size').click()
  await expect(bar(page, 'Diameter')).toContainText('23.6644 mm')
  await expectVerdict(page, 'PASS')

  const proposedBurr = await field(page, 'Edge deviation').inputValue()
  await field(page, 'Nominal').fill('23.67')
  await field(page, 'Tolerance').fill('0.03')
  await expect(field(page, 'Edge deviation')).toHaveValue(proposedBurr)
  await expect(
    panel(page).getByText('proposed', { exact: true }).filter({ visible: true }),
  ).toHaveCount(1)

  await tryFiles(page, [burred, good])
  await expectVerdict(page, 'FAIL')
  await expect(review.button('05.png: Pass')).toBeVisible()
  await expect(marks(page, 'edge_points')).toBeVisible()
  await expect(marks(page, 'value')).toHaveText(/0\.3\d* mm$/)
  await expect(bar(page, 'Diameter').getByRole('img')).toHaveAccessibleName(
    'Pass (limits 23.64 to 23.7)',
  )
  expect.soft((await shareOfWindow(page)).image).toBeGreaterThanOrEqual(0.5)
  await auditEditor(review, 'editor-washer')

  await saveAndRelease(page)
  await runFolder(page, [good, burred])
  await expect(recorded(page).locator('.value-bar.outside')).toHaveText([/0\.3\d* mm/])
  await job.finish({ clicks: 18 })
  const saved = await node.cli(['recipes', 'washer'])
  expect(saved).toContain(' origin: file')
  expect(saved).toContain('px_per_mm_origin: file')
  expect((await node.results()).map((it) => it.effective.verdict).sort()).toEqual([
    'VERDICT_FAIL',
    'VERDICT_PASS',
  ])
})
