// Only a loss needs consent: a better draft is released with one confirmation, and a blind one is refused (ADR 0074).
import { mkdirSync, writeFileSync } from 'node:fs'
import { long } from './support/collection.ts'
import { field } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'

test.use({ viewport: { width: 1366, height: 800 }, nodeSetup: {} })

/** The grey levels of the left and the right half of each image. No image has a code. */
const images = {
  good: ['120-120', '121-120', '122-121'],
  defect: ['160-40', '165-45', '120-42', '120-44'],
}

function saveRecipe(node: AssayNode, left: string, right: string) {
  const recipe = [
    'name: lamp',
    'budget: 60s',
    'image: {size: [128, 64]}',
    'regions:',
    '  - {name: left, tool: left, box: [8, 8, 56, 56]}',
    '  - {name: right, tool: right, box: [72, 8, 120, 56]}',
    `tools: {left: {${left}}, right: {${right}}}`,
  ]
  writeFileSync(node.path('lamp.yaml'), recipe.join('\n'))
}

const brightness = (min: number, max: number) => `brightness: {min: ${min}, max: ${max}}`

async function createLamp(node: AssayNode) {
  for (const [folder, names] of Object.entries(images)) {
    mkdirSync(node.path('lamps', folder), { recursive: true })
    for (const name of names) {
      const row = Buffer.concat(name.split('-').map((grey) => Buffer.alloc(64, Number(grey))))
      const file = [Buffer.from('P5\n128 64\n255\n'), ...Array<Buffer>(64).fill(row)]
      writeFileSync(node.path('lamps', folder, `${name}.pgm`), Buffer.concat(file))
    }
  }
  saveRecipe(node, brightness(100, 150), brightness(10, 250))
  await node.cli(['recipes', 'apply', 'lamp.yaml'])
  await node.cli(['collection', 'add', 'lamp', 'lamps'])
}

async function saveDraft(node: AssayNode, left: string, right: string) {
  saveRecipe(node, left, right)
  const saved = await node.cli(['recipes', 'apply', 'lamp.yaml', '--base=1', '--draft'])
  return /[0-9a-f]{12}/.exec(saved)![0]
}

test('a draft with fewer misses and no new one is released with one confirmation', async ({
  node,
  review,
}) => {
  await createLamp(node)
  // The two bright lamps now fail for their dark right half instead, and so do the two that were missed.
  const draft = await saveDraft(node, brightness(100, 200), brightness(100, 250))
  await node.cli(['replay', draft])
  await review.open(node, { hash: `products/lamp/revisions?draft=${draft}` })
  await review.button('Release').click()
  const { dialog } = review
  await expect(dialog).toContainText('Missed 2 → 0 of 4', long)
  await expect(dialog).toContainText('still stops 2 bad images, but for another fault')
  await expect(dialog.locator('img')).toHaveCount(2)
  await expect(dialog.getByRole('checkbox')).toHaveCount(0)
  await expect(dialog).toContainText('Optional, because no station has run this product')
  await review.screenshot('gate-other-fault')
  await dialog.getByRole('button', { name: 'Release' }).click()
  await expect(dialog).toBeHidden(long)
  expect(await node.cli(['recipes', 'versions', 'lamp'])).toContain('before any station')
  expect(await node.cli(['audit', '--json'])).toContain('for another fault than before')
  expect(await node.cli(['audit', '--overrides', '--json'])).not.toContain('lamp')
})

test('the editor releases such a change at once, and names the other fault', async ({
  node,
  page,
  review,
}) => {
  await createLamp(node)
  await review.open(node, { hash: 'products/lamp' })
  await review.button(/^left/).click()
  await field(page, 'Brightest grey level').fill('200')
  await review.button(/^right/).click()
  await field(page, 'Darkest grey level').fill('100')
  await review.button('Save').click()
  await expect(review.dialog).toContainText('Optional, because no station has run this product')
  await review.dialog.getByRole('button', { name: /release/i }).click()
  await expect(page.getByText(/still stops 2 bad images, but for another fault/)).toBeVisible(long)
  await expect(page.locator('.product-quality')).toContainText('Missed 0 of 4', long)
})

test('a blind draft whose bad images fail only for their code is refused', async ({
  node,
  page,
  review,
}) => {
  await createLamp(node)
  const draft = await saveDraft(node, brightness(10, 250), 'code: {format: qr}')
  await review.open(node, { hash: `products/lamp/revisions?draft=${draft}` })
  await review.button('Release').click()
  await review.dialog.getByLabel('Reason').fill('A code')
  await review.dialog.getByRole('button', { name: 'Release' }).click()
  await expect(page.getByRole('main')).toContainText('It would miss 2 bad images', long)
  await expect(review.button('Accept the objections…')).toBeVisible()
  expect(await node.cli(['drafts'])).toContain(draft)
})

test('an engineer accepts rising false calls on their own, with a reason', async ({
  node,
  page,
  review,
}) => {
  await createLamp(node)
  const draft = await saveDraft(node, brightness(130, 150), brightness(10, 250))
  await node.cli(['replay', draft])
  await review.open(node, { hash: `products/lamp/revisions?draft=${draft}` })
  await expect(page.getByRole('main')).toContainText('It would stop 3 of 3 good images', long)
  await review.button('Accept the objections…').click()
  const { dialog } = review
  await expect(dialog).toContainText('false calls 0 → 3 of 3', long)
  await dialog.getByLabel('Reason').fill('The new lamps are brighter')
  await dialog.getByLabel('I accept this').check()
  await review.screenshot('gate-false-calls')
  await dialog.getByRole('button', { name: 'Accept and release' }).click()
  await expect(dialog).toBeHidden(long)
  const audit = await node.cli(['audit', '--overrides', '--json'])
  expect(audit).toContain('accepted: recipe lamp would raise the false calls from 0 to 3')
  expect(audit).toContain('The new lamps are brighter')
})
