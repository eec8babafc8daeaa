// The node finds the part's box for the editor, and the page names the guard with which the locator refuses an image.
import { mkdirSync, writeFileSync } from 'node:fs'
import { addImages, tilesOf } from './support/collection.ts'
import { expectVerdict, panel, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { openTab, saveAndRelease } from './support/journey.ts'
import { notJudged } from './support/node.ts'
import { unbrokenShift } from './support/shift.ts'

const recipe = `name: hook
budget: 1m
image: {size: [480, 320]}
reference: {folder: hook}
regions: [{name: all, tool: grey, box: [0, 0, 480, 320]}]
tools: {grey: {brightness: {min: 20, max: 240}}}
`

/** Runs in the page. Draws a part in the shape of an F at each x, and returns the JPEG in base64. */
function drawHooks({ at = [240], isFlipped = false }): string {
  const image = Object.assign(document.createElement('canvas'), { width: 480, height: 320 })
  const pen = image.getContext('2d')!
  pen.fillStyle = '#464646'
  pen.fillRect(0, 0, image.width, image.height)
  pen.fillStyle = '#e1e1e1'
  for (const x of at) {
    pen.setTransform(isFlipped ? -1 : 1, 0, 0, 1, x, 160)
    pen.fill(new Path2D('M-40,-60h80v25h-50v20h30v25h-30v50h-30z'))
  }
  return image.toDataURL('image/jpeg').split(',')[1]
}

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '', ...unbrokenShift } },
})

test('an absent and a flipped part each have their own sentence', async ({
  node,
  page,
  review,
}) => {
  const draw = async (file: string, scene: Parameters<typeof drawHooks>[0]) => {
    writeFileSync(node.path(file), await page.evaluate(drawHooks, scene), 'base64')
    return node.path(file)
  }
  mkdirSync(node.path('hook'))
  await draw('hook/part.jpg', {})
  writeFileSync(node.path('hook.yaml'), recipe)
  await node.cli(['recipes', 'apply', 'hook.yaml', '--reason', 'A test'])
  const absent = await draw('absent.jpg', { at: [] })
  const flipped = await draw('flipped.jpg', { isFlipped: true })
  await review.open(node, { hash: 'products/hook' })

  await test.step('the check shrinks to the box that the node finds', async () => {
    await expectVerdict(page, 'PASS')
    await panel(page).getByRole('button', { name: 'Template', exact: true }).click()
    await review.button(/^Parts of an exact shape/).click()
    await expect(panel(page)).toContainText('shrunk to the part')
    await tryFiles(page, await draw('moved.jpg', { at: [300] }))
    await expect(review.button('moved.jpg: Pass')).toBeVisible()
  })

  await test.step('in the editor', async () => {
    await tryFiles(page, flipped)
    await expect(page.getByText(/Turn it over/)).toBeVisible()
    await review.screenshot('guards-editor')
    await saveAndRelease(page, 'The part moves')
  })

  await test.step('on the tab Images', async () => {
    await openTab(page, 'Images')
    await addImages(page, 'good', 'testing', [absent])
    await expect(tilesOf(page, 'Mistakes')).toContainText(['No part of this product was found.'])
    await review.screenshot('guards-images')
  })

  await test.step('among the lost parts, and in the record', async () => {
    await node.stream([absent, flipped], { recipe: 'hook' }, notJudged)
    await review.navigate('line')
    await page.getByRole('link', { name: /Part not located/ }).click()
    await expect(page.getByRole('link', { name: /No part found/ })).toBeVisible()
    await review.screenshot('guards-lost')
    await page.getByRole('link', { name: /Part flipped/ }).click()
    await expect(page.getByRole('complementary', { name: /^Why the verdict/ })).toContainText(
      'Turn it over',
    )
    await review.screenshot('guards-part')
  })
})
