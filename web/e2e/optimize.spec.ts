// An engineer makes an imported model faster, and releases the new version.
import { copyFileSync, mkdirSync } from 'node:fs'
import { auditConsole } from './support/audit.ts'
import { readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'

const openVINO = process.env.ASSAY_TEST_OPENVINO_LIB

test.skip(!openVINO, 'needs OpenVINO: run the test with scripts/web.sh')

// The node inherits the variable.
test.beforeAll(() => void (process.env.ASSAY_OPENVINO_LIB = openVINO))
test.afterAll(() => void delete process.env.ASSAY_OPENVINO_LIB)

test.use({
  operator: 'ann',
  nodeSetup: { prepare: (node) => renderBoards(node, 50, '--products=1', '--good=50') },
})

test('a model is made faster, also across a reload', async ({ node, page, review }) => {
  await review.open(node, { hash: `products/${recipe}/models` })
  const open = review.button('Make faster: pcb-pair')
  await open.click()
  await review.button('Start').click()
  await expect(review.dialog).toContainText('needs at least 10 bad images')

  const boards = readBoards(node)
  for (const { serial, file, defects } of boards) {
    const folder = node.path('samples', defects.length > 0 ? 'defect' : 'good')
    mkdirSync(folder, { recursive: true })
    copyFileSync(file, `${folder}/${serial}.jpg`)
  }
  await node.cli(['collection', 'add', recipe, 'samples', `--reference=${boards[0].reference}`])
  await review.button('Start again').click()
  await expect(review.dialog).not.toContainText('needs at least 10 bad images')
  await page.reload()
  await open.click()
  await expect(review.dialog.getByRole('row', { name: /^int8/ })).toContainText('Kept')
  await auditConsole(review, 'versions-optimize')

  await review.dialog.getByRole('link', { name: 'Open the draft' }).click()
  await expect(review.section('Changes')).toContainText('pcb-pair: version 1 → 2')
})
