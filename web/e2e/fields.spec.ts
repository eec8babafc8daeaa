// The plant's own fields: in the details, the report, the filter and the export.
import { readFileSync } from 'node:fs'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'

const note = '=1+1 <b>模穴</b>\nrecipe reject_at'

test.use({
  viewport: { width: 1366, height: 800 },
  nodeSetup: { prepare: (node) => renderBoards(node, 4) },
})

test('a field stays text, and selects what a list and its export contain', async ({
  node,
  page,
  review,
}) => {
  await node.waitUntilReady()
  await node.cli(['job', '--line=demo', '--station=aoi', '--lot=L7', `--field=note=${note}`])
  const [first, other, later, laterOther] = readBoards(node)
  await inspectBoards(node, [first], { field: 'cavity=3' })
  await inspectBoards(node, [other], { field: 'cavity=31' })

  await review.open(node, { hash: 'results' })
  await expect(review.queueItems).toHaveCount(2)
  await review.button('Filter').click()
  await review.dialog.getByLabel('Own field').fill('cavity')
  await review.button('Apply').click()
  await expect(review.dialog).toBeVisible()
  await review.dialog.getByLabel('Own field').fill('cavity=3')
  await auditConsole(review, 'fields-filter')
  await review.button('Apply').click()
  await page.reload()
  await expect(review.queueItems).toHaveText([new RegExp(first.serial)])

  const values = page.locator('.plant-fields dd')
  await expect.poll(() => values.allInnerTexts()).toEqual(['3', note])
  await values.last().scrollIntoViewIfNeeded()
  await auditConsole(review, 'fields-details')

  await inspectBoards(node, [laterOther], { field: 'cavity=4' })
  await inspectBoards(node, [later], { field: 'cavity=3' })
  await page.reload()
  await expect(review.queueItems).toHaveCount(2)
  await review.chooseInMenu('Export')
  await review.dialog.getByLabel('Format').selectOption('ndjson')
  const download = page.waitForEvent('download')
  await review.button('Download').click()
  const rows = readFileSync(await (await download).path(), 'utf8')
    .trim()
    .split('\n')
  expect(rows.map((row) => JSON.parse(row).serial).sort()).toEqual([first.serial, later.serial])

  await review.navigate(`part?id=${(await node.result(first.serial)).id}`)
  await expect(page.getByRole('complementary')).toBeHidden()
  await expect.poll(() => values.allInnerTexts()).toEqual(['3', note])
  await auditConsole(review, 'fields-report')
})
