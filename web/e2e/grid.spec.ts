// An engineer repeats a region in rows and columns, teaches its tool, and finds the bad cell.
import { cpSync, writeFileSync } from 'node:fs'
import { auditConsole } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import { placeOf, tryFiles } from './support/editor.ts'
import { beginProduct, saveAndRelease } from './support/journey.ts'
import { filesIn } from './support/teaching.ts'

const lid = `name: lid
reference: {folder: lid-template}
image: {size: [480, 480]}
regions:
  - {name: face, tool: surface, box: [90, 90, 390, 390]}
tools:
  surface: {model: lid-face, classes: {"*": {review_at: 0.5}}}
budget: 1m
`

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    settings: { 'models.dir': 'my-models' },
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
      const good = filesIn(node.path('covers/good'))
      cpSync(good[0], node.path('recipes/lid-template/part.jpg'))
      for (const i of [0, 1, 2]) cpSync(good[i], node.path(`good/${i}.jpg`))
      writeFileSync(node.path('recipes/lid.yaml'), lid)
      await node.addTaughtFiles('lid', ['--recipe=recipes/lid.yaml', '--size=128', 'good'])
    },
  },
})

test('a region is divided and taught, and a defect names its row and column', async ({
  node,
  page,
  review,
}) => {
  const blockedBore = node.path('covers/defective/cover-303.jpg')
  const cells = page.locator('[data-cell]')
  const repeat = page.getByRole('combobox', { name: 'Repeat' })
  await review.open(node, { hash: 'products/lid' })
  await repeat.selectOption('copy')
  await page.getByRole('spinbutton', { name: 'Rows' }).fill('2')
  await expect(page.getByText('"face-r2c1" reaches beyond the image')).toBeVisible()
  await page.getByText('Exact distances').click()
  await page.getByRole('spinbutton', { name: 'Row to row' }).fill('50')
  await expect(page.getByText(/runs 2 times for each image.*took \d+ ms/)).toBeVisible()

  await repeat.selectOption('divide')
  for (const name of ['Rows', 'Columns']) await page.getByRole('spinbutton', { name }).fill('3')
  await expect(cells).toHaveCount(9)
  await review.button(/^Teach/).click()
  await page
    .getByLabel('Images of good parts')
    .setInputFiles(filesIn(node.path('covers/good')).slice(0, 12))
  await review.dialog.getByRole('button', { name: 'Teach', exact: true }).click()
  await expect(review.dialog).toContainText('Taught from')
  await expect(review.dialog).toContainText(/9 areas.*pushes the threshold up/)
  await auditConsole(review, 'grid-taught', { quick: true })
  await review.button('Done').click()

  await page.getByLabel('Test image', { exact: true }).setInputFiles(blockedBore)
  await expect(page.locator('[data-cell=face-r2c2]')).toHaveClass(/verdict-REVIEW/)
  await page.getByText(/runs 9 times for each image.*took \d+ ms/).scrollIntoViewIfNeeded()
  await auditConsole(review, 'grid', { quick: true })

  await saveAndRelease(page, 'divide the face')
  await node.stream([blockedBore], { line: 'L1', station: 'lids', recipe: 'lid' })
  const [{ id, judgements }] = await node.resultsFromCli('--line=L1')
  expect(judgements[0].regions[5].cell).toEqual({ row: 2, column: 3 })
  await page.goto(`${node.url}#results?id=${id}`)
  await expect(
    page.getByRole('listitem').filter({ hasText: 'face, row 2, column 2' }),
  ).toContainText('Review')
})

test('a tray begins with the card Surface defects, and its grid is drawn on the image', async ({
  node,
  page,
  review,
}) => {
  const at = (x: number, y: number) => placeOf(page, [480, 480], x, y)
  await review.open(node, { hash: 'products?new' })
  await beginProduct(page, 'tray', filesIn(node.path('good'))[0], /^Surface/)
  await review.button(/^A tray of parts/).click()
  await expect(page.getByText('around the top left place')).toBeVisible()
  await review.drag(await at(40, 40), await at(140, 140))
  await page.getByRole('spinbutton', { name: 'Columns' }).fill('3')
  await expect(page.locator('[data-cell]')).toHaveCount(6)
  await review.drag(await at(290, 190), await at(390, 370))
  await auditConsole(review, 'grid-tray', { quick: true })

  await page.getByText('Exact distances').click()
  const pitch = async (name: string) =>
    Number(await page.getByRole('spinbutton', { name }).inputValue())
  expect(await pitch('Column to column')).toBeCloseTo(150, -1)
  expect(await pitch('Row to row')).toBeCloseTo(280, -1)

  // The product cannot be saved before it is taught, so teaching takes the images from the filmstrip.
  await tryFiles(page, filesIn(node.path('good')))
  await review.button('Label as good').click()
  await review.button('Teach').click()
  await expect(review.dialog).toContainText('3 good, 0 bad')
})
