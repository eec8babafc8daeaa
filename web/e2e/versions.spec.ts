// A product's versions, tests and models, on a node that requires logins.
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import type { ListRecipesResponse } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import { openTab } from './support/journey.ts'
import { password, type AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'

const repositoryPath = (path: string) => resolve(import.meta.dirname, '../..', path)

test.use({
  operator: '',
  nodeSetup: {
    settings: { 'access.require': 'always' },
    prepare: (node) => renderBoards(node, 5, '--products=1'),
    async populate(node) {
      const boards = readBoards(node)
      for (const { serial, file, defects } of boards) {
        const folder = node.path('samples', defects.length > 0 ? 'defect' : 'good')
        mkdirSync(folder, { recursive: true })
        copyFileSync(file, `${folder}/${serial}.jpg`)
      }
      await node.cli(['collection', 'add', recipe, 'samples', `--reference=${boards[0].reference}`])
      for (const name of ['ann', 'bob']) await node.addUser(name, '--role=engineer')
      await node.addUser('vic', '--role=viewer')
    },
  },
})

async function openAs(review: ReviewPage, node: AssayNode, name: string, hash: string) {
  const data = { name, password }
  await expect(await review.page.request.post(`${node.url}v1/login`, { data })).toBeOK()
  await review.page.goto('about:blank')
  await review.open(node, { hash })
}

/** Edits the active recipe with the command line, and returns what that prints. */
async function edit(node: AssayNode, change: (yaml: string) => string, ...flags: string[]) {
  await node.cli(['recipes', 'export', recipe, '--dir=checkout'])
  const file = node.path('checkout', `${recipe}.yaml`)
  writeFileSync(file, change(readFileSync(file, 'utf8')))
  return node.cli(['recipes', 'apply', file, ...flags])
}

async function activeRecipe(review: ReviewPage, node: AssayNode) {
  const response = await review.page.request.get(`${node.url}v1/recipes`)
  return ((await response.json()) as ListRecipesResponse).recipes[0]
}

/** Checks the active threshold, and that the page names its version. */
async function expectActive(
  review: ReviewPage,
  node: AssayNode,
  rejectAt: number,
  version: number,
) {
  const { classes } = await activeRecipe(review, node)
  expect(classes.short.rejectAt).toBe(rejectAt)
  await expect(review.page.getByRole('main')).toContainText(
    version > 1 ? `Active, version ${version}` : 'Active',
  )
}

/** Sends the open dialog by this button, with a reason if it takes one. */
async function confirm(review: ReviewPage, button: string, reason?: string) {
  if (reason) await review.dialog.getByLabel('Reason').fill(reason)
  await review.dialog.getByRole('button', { name: button, exact: true }).click()
  await expect(review.dialog).toBeHidden()
}

test('a rollback that would pass a confirmed defect needs a consent', async ({ node, review }) => {
  const blind = (yaml: string) => yaml.replace(/(review|reject)_at: [\d.]+/g, '$1_at: 1')
  const strict = (yaml: string) => yaml.replace(/(review|reject)_at: 1\b/g, '$1_at: 0.49')
  await edit(node, blind, '--override', '--reason=Fewer false calls')
  await edit(node, strict, '--reason=Defects escaped')
  const { file, reference } = readBoards(node).find((board) => board.defects.length > 0)!
  mkdirSync(node.path('later', 'defect'), { recursive: true })
  // A byte after the JPEG's end makes it a new image.
  writeFileSync(
    node.path('later/defect/late.jpg'),
    Buffer.concat([readFileSync(file), Buffer.of(0)]),
  )
  await node.cli(['collection', 'add', recipe, 'later', `--reference=${reference}`])

  await openAs(review, node, 'ann', `products/${recipe}/revisions`)
  await review.button('Roll back').click()
  await review.dialog.getByLabel('Reason').fill('Too many false calls')
  const rollBack = review.dialog.getByRole('button', { name: 'Roll back', exact: true })
  await rollBack.click()
  await expect(review.dialog.getByRole('alert')).toContainText(
    /would pass 1 confirmed defect.*late/,
  )
  await auditConsole(review, 'versions-rollback-consent', { quick: true })
  await rollBack.click()
  await expectActive(review, node, 0.49, 3)
  await review.dialog.getByLabel('I accept that').check()
  await confirm(review, 'Roll back')
  await expectActive(review, node, 1, 4)
})

test('a blind draft is replayed, overridden, rolled back and contained', async ({
  node,
  page,
  review,
}) => {
  const main = page.getByRole('main')
  const defective = readBoards(node).filter((board) => board.defects.length > 0)
  const blind = (yaml: string) => yaml.replace(/(review|reject)_at: [\d.]+/g, '$1_at: 1')
  await edit(node, blind, '--draft', '--reason=Fewer false calls')

  await openAs(review, node, 'ann', `products/${recipe}/revisions`)
  await main.getByRole('link', { name: 'Draft 1' }).click()
  await expect(main).toContainText('short: fail threshold 0.49 → 1')
  await main.getByText('the change as YAML').click()
  await expect(review.section('Changes').locator('.removed').first()).toContainText('0.49')
  await expect(main).toContainText('Not checked yet')
  await expect(main).toContainText(`Missed 0 → ${defective.length} of ${defective.length}`)
  await review.button('Run a replay').click()
  await confirm(review, 'Start')
  await expect(main).toContainText(`It would miss ${defective.length} bad images`)
  await expect(main).toContainText(`Missed 0 of ${defective.length}`)
  const before = main.getByRole('figure', { name: 'Before: Released version' })
  const after = main.getByRole('figure', { name: 'After: Draft' })
  await expect(before).toContainText('Fail')
  await expect(after).toContainText('Pass')
  await expect(before.locator('rect').first()).toBeVisible()
  await auditConsole(review, 'versions-draft')
  await before.getByRole('button').first().click()
  await expect(after.getByRole('img')).toHaveAttribute('src', /box=/)
  await expectActive(review, node, 0.49, 1)

  await review.button('Override…').click()
  await review.dialog.getByLabel('I accept this').check()
  await review.screenshot('versions-override')
  await confirm(review, 'Override and release', 'The customer accepts them')
  await expect(main).toContainText('ann released this draft')
  await expectActive(review, node, 1, 2)
  expect(await node.cli(['audit', '--overrides'])).toContain('ann')
  await inspectBoards(node, readBoards(node))
  await node.waitForImages()

  await review.button('Roll back').click()
  await expect(review.dialog).toContainText('short: fail threshold 1 → 0.49')
  await confirm(review, 'Roll back', 'Defects escaped')
  await expectActive(review, node, 0.49, 3)
  await expect(page.getByRole('button', { name: 'Roll back', exact: true })).toHaveCount(0)
  await openTab(page, 'Versions')
  await review.button('Find affected parts').click()
  await confirm(review, 'Find')
  await review.button('Hold the parts').click()
  await confirm(review, 'Hold the parts', 'Shorts escaped')
  const parts = main.getByRole('table', { name: 'Parts' })
  await expect(parts.getByText('Held', { exact: true })).toHaveCount(defective.length)
  await auditConsole(review, 'versions-containment')
  await review.button('Undo the holds').click()
  await confirm(review, 'Undo the holds', 'Sorted by hand')
  await expect(parts.getByText('Held', { exact: true })).toHaveCount(0)

  // The product is in use, so the node asks for more than a reason.
  await review.button('Retire').click()
  await review.dialog.getByLabel('Reason').fill('End of production')
  await page.keyboard.press('Enter')
  await expect(review.dialog.getByRole('alert')).toContainText('would stop')
  await review.dialog.getByLabel('Even if a station').check()
  await confirm(review, 'Retire')
  await expect(main).toContainText('This product is retired')
  await review.button('Bring back').click()
  await confirm(review, 'Bring back', 'A new order')
  await expectActive(review, node, 0.49, 5)
  await openTab(page, 'Versions')
  await review.section('Changes').getByLabel('Before').selectOption({ label: 'Version 2' })
  await expect(review.section('Changes').locator('.added').first()).toContainText('0.49')
  await review.screenshot('versions-revisions')
})

test('a rule needs a replay and a second person, and a viewer only looks', async ({
  node,
  page,
  review,
}) => {
  const main = page.getByRole('main')
  await edit(node, (yaml) => `${yaml}release: {approver: other}\n`, '--reason=A rule')
  // Under a rule, an edited file becomes a draft that has no author.
  await node.cli(['recipes', 'export', recipe, '--dir=checkout'])
  const exported = readFileSync(node.path('checkout', `${recipe}.yaml`), 'utf8')
  writeFileSync(node.path('recipes', `${recipe}.yaml`), exported.replace('0.49', '0.48'))

  await openAs(review, node, 'ann', `products/${recipe}/revisions`)
  // The list of replays also links to drafts, so look only among the open drafts.
  await main.getByRole('table', { name: 'Drafts' }).getByRole('link').click()
  await expect(main).toContainText('The release rule needs a replay')
  const hash = new URL(page.url()).hash.slice(1)
  await review.button('Sign as author').click()
  await review.button('Run a replay').click()
  await review.screenshot('versions-start')
  await confirm(review, 'Start')
  await expect(main).toContainText('A second person must release it')
  await expect(main).not.toContainText('The release rule needs a replay')
  await expect(main).toContainText('Only an admin can override')
  await expect(review.button('Release')).toBeHidden()
  await review.screenshot('versions-second-person')

  await openAs(review, node, 'vic', hash)
  const refused: string[] = []
  page.on('response', (it) => void (it.status() === 403 && refused.push(it.url())))
  const changes =
    /^(Run a|Release|Override|Discard|Edit(?!or)|Roll|Retire|Add|Upload|Activate|Remove|Find)/
  const controls = main.locator('button, a').filter({ hasText: changes })
  await expect(main).toContainText('Ready to release')
  await expect(main.getByRole('figure', { name: 'After: Draft' })).toBeVisible()
  await expect(controls).toHaveCount(0)
  // A link can name a card within a tab.
  for (const [tab, text] of [
    ['revisions', 'approver'],
    ['replays', 'Done'],
    ['tests', 'All 5'],
    ['models', 'Loaded on'],
    ['containment', 'has no containment'],
  ]) {
    await review.navigate(`products/${recipe}/${tab}`)
    await expect(main).toContainText(text)
    await expect(controls).toHaveCount(0)
    await expect(main.getByRole('alert')).toHaveCount(0)
    if (tab === 'revisions' || tab === 'tests') {
      await auditConsole(review, `versions-viewer-${tab[0]}`)
    }
  }
  expect(refused).toEqual([])

  await openAs(review, node, 'bob', hash)
  await review.button('Release').click()
  await confirm(review, 'Release') // the draft's reason serves
  await expect(main).toContainText('bob released this draft')
  expect((await activeRecipe(review, node)).revision?.author).toBe('bob')
})

test('an edit under a rule asks for a reason, which the release shows', async ({
  node,
  page,
  review,
}) => {
  await edit(
    node,
    (yaml) => `${yaml}release: {max_escapes: 9, max_false_calls: 50%}\n`,
    '--reason=A rule',
  )
  await openAs(review, node, 'ann', `products/${recipe}/images`)
  const { serial } = readBoards(node).find(({ defects }) => defects.length === 0)!
  await review.button('All 5').click()
  await page.getByRole('button', { name: serial }).first().click()
  await review.button('Label as bad').click()
  const prompt = page.getByRole('dialog', { name: 'Give a reason' })
  await prompt.getByLabel('Reason').fill('A hairline crack')
  await review.screenshot('versions-exclusion-reason')
  await prompt.getByRole('button', { name: 'Change the images' }).click()
  await expect(prompt).toBeHidden()

  await expect(
    edit(node, (yaml) => yaml.replace('0.49', '0.48'), '--reason=Stricter'),
  ).rejects.toThrow()
  await node.addUser('ada', '--role=admin')
  await openAs(review, node, 'ada', `products/${recipe}/revisions`)
  await page.getByRole('table', { name: 'Drafts' }).getByRole('link').click()
  await page.getByRole('button', { name: /^Override/ }).click()
  await expect(review.dialog).toContainText(/ann took 1 image out .* Reason: A hairline crack/)
  await review.screenshot('versions-exclusion-release')
})

test('test images are added and removed, and models are uploaded', async ({
  node,
  page,
  review,
}) => {
  const main = page.getByRole('main')
  await openAs(review, node, 'ann', `products/${recipe}/tests`)
  const [board] = readBoards(node)
  await page.getByText('More ways to add').click()
  await review.button('Keep images apart').click()
  await review.dialog.getByLabel('Name for these images').fill('golden')
  await review.screenshot('versions-add')
  await confirm(review, 'Next')
  await expect(review.section(`Images “${recipe}:golden”`)).toBeVisible()
  await page.getByLabel('Images of bad parts').setInputFiles(board.file)
  await expect(review.button('All 1')).toBeVisible()
  await main.getByRole('button', { name: board.serial }).click()
  await review.screenshot('versions-item')
  await review.button('Remove').click()
  await page
    .getByRole('dialog', { name: 'Remove: 1 image' })
    .getByLabel('Reason')
    .fill('Wrong label')
  await page.keyboard.press('Enter')
  await expect(review.button('All 1')).toBeHidden()
  await page.getByLabel('Images shown', { exact: true }).selectOption(recipe)
  await expect(review.button('All 5')).toBeVisible()

  // A folder with a version that finds nothing.
  await openTab(page, 'Versions')
  await main.getByRole('link', { name: 'Upload a model' }).click()
  await review.dialog
    .getByLabel('Choose a folder')
    .setInputFiles(repositoryPath('test/e2e/cli/testdata/blind/pcb-pair/2'))
  await review.screenshot('versions-files')
  await review.button('Read the model').click()
  await confirm(review, 'Upload', 'Trained again')
  await expect(review.button('Activate: pcb-pair, version 2')).toBeHidden()
  await review.button('Test as draft: pcb-pair, version 2').click()
  await review.button('Release').click()
  await confirm(review, 'Release', 'New lot')
  await expect(main).toContainText('The gate blocked the change')
  await expect(review.section('Changes')).toContainText('pcb-pair: version 1 → 2')
  await review.button('Override…').click()
  await review.dialog.getByLabel('I accept this').check()
  await confirm(review, 'Override and release', 'A test')
  await openTab(page, 'Versions')
  await expect(main.getByRole('row', { name: /^Version 2 Active Model/ })).toContainText(
    'pcb-pair, version 2',
  )
  await review.button('Roll back').click()
  await expect(review.dialog).toContainText('pcb-pair: version 2 → 1')
  await confirm(review, 'Roll back', 'It is blind')
  await expect(main.getByRole('row', { name: /^pcb-pair, version 1 Active/ })).toBeVisible()
  await review.screenshot('versions-models')

  // A bare graph, whose class names are unknown.
  await page.getByRole('link', { name: 'Products' }).click()
  await main.getByRole('link', { name: 'All models' }).click()
  await main.getByRole('link', { name: 'Upload a model' }).click()
  await review.dialog
    .getByLabel('Choose files')
    .setInputFiles(repositoryPath('internal/modelimport/testdata/yolox-nano.onnx'))
  await review.button('Read the model').click()
  await review.dialog
    .getByLabel('Class names')
    .fill(Array.from({ length: 80 }, (_, i) => `c${i}`).join())
  await review.button('Read the model').click()
  await review.dialog.getByRole('textbox', { name: 'model.yaml' }).press('Control+Home')
  await page.keyboard.insertText('colour: red\n')
  await expect(review.button('Upload')).toBeDisabled()
  await auditConsole(review, 'versions-upload')
  await review.dialog.getByRole('button', { name: /^Line \d+/ }).click()
  await page.keyboard.insertText('# ')
  await confirm(review, 'Upload', 'A trial')
  await review.button('Remove: yolox-nano, version 1').click()
  await confirm(review, 'Remove', 'The trial is over')
  await expect(review.section('yolox-nano')).toBeHidden()
})
