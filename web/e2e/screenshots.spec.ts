// The screenshots of the documentation that no other test takes. Run: scripts/web.sh screenshots.
import { join } from 'node:path'
import { inspectedBoards } from './support/boards.ts'
import { bar, expectVerdict, field, marks, tryFiles } from './support/editor.ts'
import { dataDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct } from './support/journey.ts'

test.describe('the review page', () => {
  test.use({ nodeSetup: inspectedBoards(24), viewport: { width: 1440, height: 900 } })

  test('a board, dark and in English', async ({ node, review }) => {
    await review.open(node)
    await review.press('KeyF', 'KeyD')
    await review.waitUntilDecidable()
    await review.screenshot('board')
  })
})

test.describe('the editor', () => {
  test.use({
    nodeSetup: { settings: { 'recipes.dir': '' } },
    viewport: { width: 1280, height: 800 },
  })

  test('a rendered washer is gauged, as in docs/how-to/gauging.md', async ({
    node,
    page,
    review,
  }) => {
    await node.cli(['render', '--washers', 'washers'])
    await page.goto(node.url)
    await beginProduct(page, 'washer', node.path('washers/master.png'), /^A dimension/)
    await expectVerdict(page, 'PASS')
    await field(page, 'Scale').fill('20')
    await field(page, 'True size').fill('24')
    await expect(bar(page, 'Diameter')).toContainText(/23\.9\d* mm/)
    await review.button('Use this size').click()
    await expect(bar(page, 'Diameter')).toContainText('24 mm')
    await field(page, 'Nominal').fill('24')
    await field(page, 'Tolerance').fill('0.1')
    await field(page, 'Edge deviation').fill('0.2')

    await tryFiles(
      page,
      ['W4', 'W1', 'W2', 'W3'].map((it) => node.path(`washers/lot/${it}.png`)),
    )
    for (const name of ['W1.png: Pass', 'W2.png: Pass', 'W3.png: Fail']) {
      await expect(review.button(name)).toBeVisible()
    }
    await expectVerdict(page, 'FAIL')
    await expect(marks(page, 'edge_points')).toBeVisible()
    await review.screenshot('gauging-washer-en')
  })

  test('a taught detector finds real nuts and bolts, for README', async ({
    node,
    page,
    review,
  }) => {
    const photos = join(dataDir, 'boxes/nuts_bolts')
    await node.cli(['teach', '--detect', '--name=fasteners', '--release', join(photos, 'train')])
    await review.open(node, { hash: 'products/fasteners', theme: 'light' })
    // This is the first test image that shows both kinds of part.
    await tryFiles(page, join(photos, 'test/005.jpg'))
    await expect(review.button('005.jpg: Fail')).toHaveAttribute('aria-current', 'true')
    await expectVerdict(page, 'FAIL')
    await expect(marks(page, 'part').first()).toBeVisible()
    await review.screenshot('detect-fasteners-en')
  })
})
