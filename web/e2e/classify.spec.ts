// An engineer teaches a classifier from folders, and a PLC sorts by its answer. See docs/how-to/classify.md.
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Page } from '@playwright/test'
import type { GetTestSetResponse } from '../src/wire.gen.ts'
import { audit } from './support/audit.ts'
import { long } from './support/collection.ts'
import { bar, expectVerdict, panel, placeOf } from './support/editor.ts'
import { dataDir, fullSize } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, saveAndRelease } from './support/journey.ts'
import { ModbusPlc } from './support/modbus.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import { filesIn } from './support/teaching.ts'

test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: { cameras: true, settings: { 'recipes.dir': '', 'arming.timeout': '10m' } },
})

const dialog = (page: Page) => page.getByRole('dialog', { name: /^Classes of/ })
const tiles = (page: Page) =>
  dialog(page).getByRole('list', { name: 'Examples' }).getByRole('button')
const passes = (page: Page, name: string) =>
  dialog(page).getByRole('group', { name, exact: true }).getByRole('checkbox')

async function addFolders(review: ReviewPage, folder: string) {
  await review.button('Classes and examples').click()
  await dialog(review.page).locator('input[webkitdirectory]').setInputFiles(folder)
}

async function teach(review: ReviewPage) {
  const answered = review.page.waitForResponse('**/v1/collections/*/teach', long)
  await review.button('Teach').click()
  const response = await answered
  expect(response.ok(), response.ok() ? undefined : await response.text()).toBe(true)
  await expect(review.page.getByRole('table', { name: 'Confusion matrix' })).toBeVisible()
}

async function sendClassToPlc(review: ReviewPage) {
  await review.button('General').click()
  await review.page
    .getByRole('combobox', { name: 'PLC value 0' })
    .selectOption('Class number (kind)')
}

/** The numbers of good and of bad images that have a class. */
async function classified(node: AssayNode, name: string) {
  const { items } = await node.get<GetTestSetResponse>(`v1/testsets/${name}?page_size=1000`)
  const kinds = items.filter((it) => it.classes.length > 0).map((it) => it.kind)
  return ['TEST_KIND_GOOD', 'TEST_KIND_DEFECT'].map(
    (kind) => kinds.filter((it) => it === kind).length,
  )
}

test('cola bottles are sorted within 25 clicks of an empty node', async ({
  node,
  page,
  review,
}) => {
  const cola = join(dataDir, 'photos/cola')
  test.skip(!fullSize || !existsSync(cola), 'run it by name, with photos/cola in INSPECTION_DATA')
  const names = readdirSync(cola).filter((it) => it !== 'MultipleFaults')
  const unseen = names.map((name) => {
    const [first, ...others] = filesIn(cola, name)
    for (const file of others.slice(0, 10)) cpSync(file, node.path('cola', name, basename(file)))
    cpSync(first, node.path(basename(first)))
    return node.path(basename(first))
  })
  const taught = names.flatMap((name) => filesIn(node.path('cola', name))).length
  const job = await Journey.start(page, node.url)
  await page.getByLabel('Folder of good parts').setInputFiles(node.path('cola'))
  await review.button(/^Which kind/).click()
  await review.button('Use the whole image').click()
  await teach(review)
  process.stdout.write(
    `${await dialog(page)
      .getByText(/\d+ right/)
      .innerText()}\n`,
  )
  await review.screenshot('classify-cola')
  await review.button('Done').click()
  await expectVerdict(page, 'PASS')
  await sendClassToPlc(review)
  await saveAndRelease(page)
  await job.endJob('a cola classifier', 25)
  await expect.poll(() => classified(node, 'cola')).toEqual([10, taught - 10])

  const plc = await ModbusPlc.connect(node)
  const sorted: string[] = []
  for (const [i, name] of names.entries()) {
    const answer = await plc.inspect('cola', unseen[i])
    process.stdout.write(`${name}: ${answer.verdict}, class number ${answer.value}\n`)
    const right = { verdict: name === 'Normal' ? 'PASS' : 'FAIL', value: i + 1 }
    expect([right, { verdict: 'REVIEW' }]).toContainEqual(answer)
    if (answer.value) sorted.push(name)
  }
  expect(sorted).toContain('Normal')
  expect(sorted.length).toBeGreaterThan(names.length / 2)
})

/** Runs in the page, and draws a valve whose cap has a colour. A valve without a colour has no cap. */
function drawValve({ colour, n }: { colour: string; n: number }): string {
  const canvas = Object.assign(document.createElement('canvas'), { width: 480, height: 360 })
  const context = canvas.getContext('2d')!
  const disc = (x: number, y: number, radius: number, fill: string) => {
    context.fillStyle = fill
    context.beginPath()
    context.arc(x, y, radius, 0, 7)
    context.fill()
  }
  disc(240, 180, 400, '#23272d')
  context.translate(240 + 7 * Math.sin(2.3 * n), 180 + 7 * Math.sin(3.7 * n))
  context.fillStyle = `hsl(215 8% ${66 + 4 * Math.sin(n)}%)`
  context.fillRect(-170, -100, 340, 200)
  for (const [x, y] of [
    [-140, -70],
    [-140, 70],
    [140, -70],
  ]) {
    disc(x, y, 13, '#23272d')
  }
  disc(0, 0, 62, colour || '#b99a52')
  disc(0, 0, 40, colour ? '#fff3' : '#111')
  for (let rib = 0; colour && rib < 12; rib++) {
    const angle = n + (rib * Math.PI) / 6
    disc(53 * Math.cos(angle), 53 * Math.sin(angle), 5, '#0005')
  }
  return canvas.toDataURL().split(',')[1]
}

test('caps are sorted, and a new kind is taught from unsure parts', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const render = async (folder: string, colour: string, count: number) => {
    mkdirSync(node.path(folder), { recursive: true })
    for (let n = 0; n < count; n++) {
      const file = node.path(folder, `${basename(folder).replace(' ', '-')}-${n}.png`)
      writeFileSync(file, await page.evaluate(drawValve, { colour, n }), 'base64')
    }
    return filesIn(node.path(folder))
  }
  const blue = await render('caps/Blue', '#2f62c9', 10)
  await render('caps/No cap', '', 10)
  const red = await render('caps/Red', '#cf3a30', 10)
  const green = await render('Green', '#2f9e4f', 4)

  await test.step('teach from folders', async () => {
    await Journey.start(page, node.url)
    await beginProduct(page, 'valve', red[0], /^Which kind/)
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    const size = [480, 360]
    await review.drag(await placeOf(page, size, 160, 100), await placeOf(page, size, 320, 260))
    await addFolders(review, node.path('caps'))
    await expect(dialog(page)).toContainText('Tick each class that passes.')
    await passes(page, 'Blue').check()
    await passes(page, 'Red').check()
    // The visible crops are drawn one after another, and a canvas is 1 px wide until then.
    const firstRows = (await dialog(page).locator('canvas').all()).slice(0, 18)
    for (const crop of firstRows) await expect(crop).not.toHaveAttribute('width', '1')
    await audit(review, 'classify-examples')
    await teach(review)
    await expect(dialog(page)).toContainText('Different parts seen:')
    await review.button(/^No cap → No cap/).click()
    await expect(tiles(page).first()).toContainText('No-cap-')
    await expect(tiles(page).filter({ hasNotText: 'No cap' })).toHaveCount(0)
    await audit(review, 'classify-matrix')
    await review.button('Done').click()
    await expect(bar(page, 'Class')).toContainText('Red')
    await review.screenshot('classify-check-en')
    await sendClassToPlc(review)
    await saveAndRelease(page)
    await expect.poll(() => classified(node, 'valve')).toEqual([20, 10])
  })

  const plc = await ModbusPlc.connect(node)
  await test.step('the class reaches the plant', async () => {
    for (const file of green) {
      expect(await plc.inspect('valve', file)).toEqual({ verdict: 'REVIEW' })
    }
    expect(await plc.inspect('valve', blue[1])).toEqual({ verdict: 'PASS', value: 1 })
    await node.waitForImages()
    await page.goto(`${node.url}?lang=en#run/demo/sorter`)
    await expect(page.getByRole('group', { name: 'Class' })).toContainText('Blue')
    await review.screenshot('classify-run')
    await page.goto(`${node.url}?lang=en#part?id=${(await node.result('Blue-1')).id}`)
    await expect(page.getByText('Class Blue')).toBeVisible()
  })

  await test.step('label the unsure parts with a key', async () => {
    await page.goto(`${node.url}?lang=en#products/valve`)
    await review.button('Classes and examples').click()
    await dialog(page).getByLabel('New class').fill('Green')
    await page.keyboard.press('Enter')
    await passes(page, 'Green').check()
    await review.button('Add recorded parts').click()
    await expect(tiles(page).nth(3)).toContainText('Was unsure')
    await tiles(page).first().click()
    await page.keyboard.type('4444')
    await teach(review)
    await review.button('Done').click()
    await page.getByRole('combobox', { name: 'Must be here' }).selectOption('Green')
    await saveAndRelease(page, 'only green caps today')
    // The red and blue caps keep their label good, so the gate counts them as false calls.
    await review.button('Accept the objections…').click(long)
    await review.dialog.getByLabel('Reason').fill('only green caps today')
    await review.dialog.getByLabel('I accept this').check()
    await review.dialog.getByRole('button', { name: 'Accept and release' }).click()
    await expect(review.dialog).toBeHidden(long)
    expect(await classified(node, 'valve')).toEqual([24, 10])
    cpSync(green[0], node.path('next.png'))
    expect(await plc.inspect('valve', node.path('next.png'))).toEqual({ verdict: 'PASS', value: 4 })
    expect(await plc.inspect('valve', red[1])).toEqual({ verdict: 'FAIL', value: 3 })
  })

  await test.step('the page Line counts the parts of each class', async () => {
    await page.goto(`${node.url}?lang=en#line?tab=details`)
    const rows = review.section('Parts by class').getByRole('row')
    await expect(rows).toContainText([/^Class/, /^Unsure4/, /^Blue1/, /^Green1/, /^Red1/])
    await review.screenshot('classify-line')
  })

  await test.step('the review page shows the demanded class', async () => {
    await page.goto(`${node.url}?lang=en#results?serial=Red-1`)
    await expect(page.getByRole('group', { name: 'Must be' }).first()).toContainText('Green')
    await review.screenshot('classify-review-en')
  })

  await test.step('crops follow a located part, and a surface check is offered', async () => {
    await page.goto(`${node.url}?lang=en#products/valve`)
    await panel(page).getByRole('button', { name: 'Template', exact: true }).click()
    await review.button(/^Parts of an exact shape/).click()
    await page.getByText('Limits of the search').click()
    await page.getByRole('spinbutton', { name: 'Largest angle, °' }).fill('20')
    await review.button('Checks').click()
    await review.button('Classes and examples').click()
    await expect(tiles(page).nth(2).locator('canvas')).not.toHaveAttribute('width', '1')
    await review.screenshot('classify-located')
    await review.button('Done').click()
    await review.button('Add a surface check').click()
    await expect(panel(page)).toContainText('Drag a box around the surface')
  })
})
