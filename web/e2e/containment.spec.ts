// Boards pass a blind recipe. A containment holds those with defects, and an operator decides them.
import { readFileSync, writeFileSync } from 'node:fs'
import { Kind } from './support/api.ts'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import type { NodeSetup } from './support/node.ts'

const recipeFile = `recipes/${recipe}.yaml`

const escapedBoards: NodeSetup = {
  async prepare(node) {
    await renderBoards(node, 8)
    const corrected = readFileSync(node.path(recipeFile), 'utf8')
    writeFileSync(node.path('recipes/corrected.txt'), corrected)
    writeFileSync(
      node.path(recipeFile),
      corrected.replace(/(review|reject)_at: [\d.]+/g, '$1_at: 1'),
    )
  },
  async populate(node) {
    await inspectBoards(node, readBoards(node))
    writeFileSync(node.path(recipeFile), readFileSync(node.path('recipes/corrected.txt')))
    await expect
      .poll(async () => JSON.stringify(await node.get('v1/recipes')))
      .toContain('"rejectAt":0.49')
  },
}

test.use({ nodeSetup: escapedBoards })

test('a contained board shows why it is held, and what was found', async ({ node, review }) => {
  const interlock = async (serial: string) =>
    (await fetch(`${node.url}v1/interlock?line=demo&station=aoi&serial=${serial}`)).status
  const defective = readBoards(node).filter((board) => board.defects.length > 0)
  const dryRun = await node.cli(['replay', recipe, '--contain', '--since=1h'])
  const [id] = /c-[0-9a-f]{8}/.exec(dryRun)!
  for (const { serial } of defective) {
    expect(dryRun).toContain(serial)
    expect(await interlock(serial)).toBe(200)
  }

  await node.cli(['containments', 'apply', id, '--reason=shorts escaped'])
  for (const { serial } of defective) expect(await interlock(serial)).toBe(409)
  await review.open(node)
  await expect(review.details).toContainText(
    `holds this part (containment ${id}): “shorts escaped”`,
  )
  await expect(review.defects.first()).toBeVisible()
  await review.expectImageDrawn()

  const rejected = await review.currentSerial()
  await review.press('KeyD')
  await expect
    .poll(async () => (await node.result(rejected)).effective?.verdict)
    .toBe('VERDICT_FAIL')

  const cleared = defective.find(({ serial }) => serial !== rejected)!.serial
  const held = await node.result(cleared)
  await node.post(`v1/results/${held.id}/dispositions`, {
    operator: 'Wang',
    dispositions: [{ id: 'good', kind: Kind.judgedGood, revision: held.revision }],
  })
  expect(await interlock(cleared)).toBe(200)
  await review.navigate(`products/${recipe}/containment?id=${id}`)
  const parts = review.page.getByRole('table', { name: 'Parts' })
  await expect(parts.getByRole('row', { name: cleared })).toContainText('Cleared in review')
  await expect(parts.getByRole('row', { name: rejected })).toContainText('Failed')
  await expect(parts.getByText('Held', { exact: true })).toHaveCount(defective.length - 2)
  await auditConsole(review, 'containment-decided', { quick: true })

  await node.cli(['containments', 'undo', id, '--reason=a test'])
  for (const { serial } of defective) {
    expect(await interlock(serial)).toBe(serial === rejected ? 409 : 200)
  }
  await review.navigate('queue')
  await expect(review.remaining).toHaveText(/\b0\b/)
})

test('the alarm of a rollback leads to a containment, which refuses a mistyped station', async ({
  node,
  page,
  review,
}) => {
  await inspectBoards(node, readBoards(node))
  await node.waitForImages()
  await review.open(node)
  await review.expectImageDrawn()
  await review.press('KeyD')
  await expect
    .poll(() => node.cli(['collection', 'list']))
    .toMatch(new RegExp(`${recipe}\\s.*[1-9]`))
  await node.cli(['recipes', 'restore', recipe, '--override', '--reason=false calls'])
  await expect(page.locator('.alarm-bar')).toContainText('passes confirmed defects: 1')
  // Under their old serials, the boards would be duplicates, and no part would follow the rollback.
  const laterBoards = readBoards(node).map((board) => ({ ...board, serial: `${board.serial}-2` }))
  await inspectBoards(node, laterBoards)
  await node.waitForImages()
  await node.cli(['recipes', 'restore', recipe, '--to=2', '--reason=defects escape'])

  await page.locator('.alarm-counts').click()
  await review.screenshot('rollback-alarm')
  await review.button('Find the affected parts').click()
  const find = review.dialog.getByRole('button', { name: 'Find', exact: true })
  await review.dialog.getByLabel('Station').fill('aoj')
  await find.click()
  await expect(review.dialog.getByRole('alert')).toContainText('Did you mean "aoi"?')
  await review.screenshot('containment-refused')
  await review.dialog.getByLabel('Station').fill('aoi ')
  await find.click()
  await expect(review.dialog).toBeHidden()
  await expect(page.getByRole('main')).toContainText(/Examined parts\s*[1-9]/)
  await auditConsole(review, 'containment-examined')
})
