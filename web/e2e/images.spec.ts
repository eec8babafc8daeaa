// How the page loads images: large ones in tiles, the next ones ahead, and never the wrong one.
import { renameSync } from 'node:fs'
import type { Route } from '@playwright/test'
import { recipe } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import { notJudged } from './support/node.ts'

test('a board of 128 megapixels is shown in tiles', async ({ node, page, review }) => {
  const fullResolutionLevel = 14 // 2^14 >= 16000
  const tiles: string[] = []
  page.on('response', (response) => {
    const [, tile] = response.url().split('/tiles/')
    if (tile && response.ok()) tiles.push(tile)
  })
  await review.open(node)
  await expect(review.defects.first()).toBeVisible()

  // The recipe does not accept this size, so no model judges the board and a person must.
  await node.cli(['render', 'large', '--boards=1', '--products=1', '--size=16000x8000'])
  renameSync(node.path('large/images/TEST-000000.jpg'), node.path('LARGE.jpg'))
  await node.stream(['LARGE.jpg'], { recipe, view: 'top' }, notJudged)

  await review.button('1 new').click()
  await review.queueItems.last().click()
  await expect(review.serial).toHaveText('LARGE')
  await expect.poll(() => tiles).not.toHaveLength(0)
  await review.press('KeyZ')
  await expect.poll(() => tiles.some((t) => t.startsWith(`${fullResolutionLevel}/`))).toBe(true)
  await review.expectImageDrawn()

  const viewportOnMap = page.getByRole('button', { name: 'Overview of the' }).locator('rect')
  const viewportX = async () => Number(await viewportOnMap.getAttribute('x'))
  const before = await viewportX()
  const pane = (await review.imagePane.boundingBox())!
  const start = { x: pane.x + 300, y: pane.y + 300 }
  await page.mouse.move(start.x, start.y)
  await page.mouse.down()
  // Pans by 1200 x 600 px, which a real pointer could not do within the window.
  await review.imagePane.evaluate(async (element, { x, y }) => {
    for (let step = 1; step <= 30; step++) {
      const position = { clientX: x - 40 * step, clientY: y - 20 * step }
      element.dispatchEvent(
        new PointerEvent('pointermove', { bubbles: true, pointerId: 1, ...position }),
      )
      await new Promise(requestAnimationFrame)
    }
  }, start)
  await page.mouse.up()

  await expect.poll(viewportX).toBeCloseTo(before + 1200, 0)
  expect(tiles.length, 'of more than 680 tiles').toBeLessThan(200)
})

test.describe('moving through the queue', () => {
  test.use({ shareNode: true })

  test("responses out of order never put one board's data beside another's image", async ({
    node,
    page,
    review,
  }) => {
    const held: Route[] = []
    await page.route('**/image', (route) => void held.push(route))
    await review.open(node)
    const visited = (await node.openResults()).slice(0, 5)
    for (const result of visited) {
      await expect(review.serial).toHaveText(result.frame.serial)
      await page.keyboard.press('ArrowDown')
    }
    await page.keyboard.press('ArrowUp')
    const current = visited.at(-1)!
    const currentImage = `/v1/results/${current.id}/image`
    await expect(review.serial).toHaveText(current.frame.serial)
    await expect.poll(() => held.some((r) => r.request().url().endsWith(currentImage))).toBe(true)

    // The newest request is answered first.
    for (let route = held.pop(); route; route = held.pop()) {
      await route.continue()
      await page.evaluate(() => new Promise(requestAnimationFrame))
    }
    await review.expectImageDrawn()
    const boardImages = review.imagePane.locator('img[src^="/v1/results/"]')
    await expect(boardImages).toHaveCount(2) // with the overview
    await expect(boardImages.first()).toHaveAttribute('src', currentImage)
    await expect(boardImages.last()).toHaveAttribute('src', new RegExp(current.id))
  })

  test('slow thumbnails take two connections, and a loading image shows it', async ({
    node,
    page,
    review,
  }) => {
    let answer!: () => void
    const answered = new Promise<void>((resolve) => (answer = resolve))
    await page.route(/\/(image|view)(\?|$)/, (route) => answered.then(() => route.continue()))
    await review.open(node)
    const pending = page.locator('img.thumbnail[data-busy=true]')
    await expect.poll(() => pending.count()).toBeGreaterThan(4)
    await expect(review.imagePane.getByText('Loading')).toBeVisible()
    await expect(page.locator('img[src*="/view?"]')).toHaveCount(2)

    answer()
    await review.expectImageDrawn()
    await expect(review.imagePane.getByText('Loading')).toBeHidden()
    await expect(review.queueItems.nth(3).locator('img')).not.toHaveJSProperty('naturalWidth', 0)
    await expect(review.defects.first().locator('img')).toHaveAttribute('data-busy', 'false')
  })

  test('the next image is fetched before the key that shows it', async ({ node, page, review }) => {
    const fetched = new Set<string>()
    page.on('requestfinished', (request) => fetched.add(new URL(request.url()).pathname))
    await review.open(node)

    for (const next of (await node.openResults()).slice(1)) {
      const nextImage = `/v1/results/${next.id}/image`
      await expect.poll(() => fetched).toContain(nextImage)
      await page.keyboard.press('ArrowDown')
      await expect(review.serial).toHaveText(next.frame.serial)
      await expect(review.imagePane.locator(`img[src="${nextImage}"]`)).toBeVisible()
      await review.expectImageDrawn()
    }
  })
})
