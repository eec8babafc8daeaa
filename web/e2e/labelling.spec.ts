// What a person has labelled outlasts a reload, and no second tab replaces it silently.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Page } from '@playwright/test'
import type { GetTestSetResponse, ListUnfinishedProductsResponse } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { startCamera } from './support/cameras.ts'
import { long } from './support/collection.ts'
import { expectVerdict, field, panel, placeOf } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseCheck, saveAndRelease } from './support/journey.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'

test.use({ viewport: { width: 1366, height: 800 }, nodeSetup: { settings: { 'recipes.dir': '' } } })

const side = 320
const radius = 26
const centres = [70, 160, 250]

/** Runs in the page, and draws a tray with three discs as a JPEG in base64. */
function drawTray({ n, colour, width }: { n: number; colour: string; width: number }): string {
  const canvas = Object.assign(document.createElement('canvas'), { width, height: 320 })
  const pen = canvas.getContext('2d')!
  pen.fillStyle = `hsl(215 8% ${30 + (n % 7)}%)`
  pen.fillRect(0, 0, width, 320)
  pen.fillStyle = colour
  for (const x of [70, 160, 250]) {
    pen.beginPath()
    pen.arc(x, 160 + 3 * Math.sin(n + x), 26, 0, 7)
    pen.fill()
  }
  return canvas.toDataURL('image/jpeg').split(',')[1]
}

async function render(
  { page, node }: { page: Page; node: AssayNode },
  folder: string,
  count: number,
  { colour = '#d9c27a', width = side } = {},
) {
  const files = Array.from({ length: count }, (_, n) => node.path(folder, `${n}.jpg`))
  for (const [n, file] of files.entries()) {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, await page.evaluate(drawTray, { n, colour, width }), 'base64')
  }
  return files
}

const itemsOf = async (node: AssayNode, name: string) =>
  (await node.get<GetTestSetResponse>(`v1/testsets/${name}`)).items.toSorted((a, b) =>
    a.file.localeCompare(b.file, 'en', { numeric: true }),
  )

/** The number of boxes that the node has for each confirmed image. */
const storedBoxes = async (node: AssayNode, name: string) =>
  (await itemsOf(node, name)).flatMap(({ partLabels }) => partLabels?.boxes.length ?? [])

const unfinished = async (node: AssayNode) =>
  (await node.get<ListUnfinishedProductsResponse>('v1/unfinished-products')).products

const stage = (page: Page) => page.getByRole('application', { name: /^Image to mark/ })
const boxes = (page: Page) => stage(page).locator('[data-box=label], [data-box=selected]')
const row = ({ page }: ReviewPage, name: string) =>
  page.getByRole('list', { name: 'Images', exact: true }).getByTitle(new RegExp(`(^|/)${name}$`))

async function drawBox(review: ReviewPage, x: number, y = 160) {
  const before = await boxes(review.page).count()
  const shown = (await stage(review.page).boundingBox())!
  const at = (offset: number) => ({
    x: shown.x + ((x + offset) * shown.width) / side,
    y: shown.y + ((y + offset) * shown.height) / side,
  })
  await review.drag(at(-radius), at(radius))
  await expect(boxes(review.page)).toHaveCount(before + 1)
}

async function markAll(review: ReviewPage) {
  for (const x of centres) await drawBox(review, x)
}

async function openMarking(review: ReviewPage, image: string) {
  await review.button('Mark the parts').click()
  await row(review, image).click()
  await expect(row(review, image)).toHaveAttribute('aria-current', 'true')
  await expect(stage(review.page)).toBeVisible()
}

/** Reloads the page, and returns whether it has asked first. */
async function reload(page: Page): Promise<boolean> {
  let asked = false
  const accept = (question: { accept(): Promise<void> }) => {
    asked = true
    void question.accept()
  }
  page.on('dialog', accept)
  await page.reload()
  page.off('dialog', accept)
  return asked
}

/** Drops a folder as a file manager does, so that the page has to walk through its entries. */
async function dropFolder(page: Page, folder: string) {
  const { x, y } = (await page.locator('.drop-zone').first().boundingBox())!
  const browser = await page.context().newCDPSession(page)
  const data = { items: [], files: [folder], dragOperationsMask: 1 }
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const) {
    await browser.send('Input.dispatchDragEvent', { type, x: x + 20, y: y + 20, data })
  }
}

test('boxes outlast a reload and a second tab at each step', async ({
  node,
  page,
  review,
  newReviewPage,
}) => {
  test.slow()
  await review.open(node, { hash: 'products?new' })
  const trays = await render({ page, node }, 'trays', 12)
  const other = await newReviewPage('Bo')
  const dialog = page.getByRole('dialog', { name: /^Mark the parts/ })

  await test.step('a product that is only begun has its template and its images', async () => {
    await page.getByLabel('Folder of good parts').setInputFiles(node.path('trays'))
    await chooseCheck(page, /^Count by example/)
    await expect.poll(async () => (await unfinished(node))[0]?.edited.yaml).toContain('detector')
    await expect.poll(async () => (await itemsOf(node, 'trays')).length).toBe(trays.length)
    await reload(page)
    await openMarking(review, '0.jpg')
  })

  await test.step('a double click confirms one image', async () => {
    await markAll(review)
    await review.button('Confirm 3 parts').click()
    await expect(row(review, '1.jpg')).toHaveAttribute('aria-current', 'true')
    await expect(review.button('Confirm that there is no part')).toBeEnabled()
    // This is the second click of a double click, and it arrives once the next image is ready.
    await review.button('Confirm that there is no part').dispatchEvent('click', { detail: 2 })
    await markAll(review)
    expect(await storedBoxes(node, 'trays')).toEqual([3])
  })

  await test.step('a reload keeps the confirmed boxes and the others', async () => {
    expect(await reload(page), 'the page asks first').toBe(true)
    await openMarking(review, '1.jpg')
    await expect(row(review, '0.jpg')).toContainText('3 marked')
    await expect(boxes(page)).toHaveCount(3)
    await review.button('Confirm 3 parts').click()
    await expect(row(review, '1.jpg')).toContainText('3 marked')
  })

  await test.step('a second tab sees the product, and its boxes replace none', async () => {
    await other.open(node, { hash: 'products/trays' })
    await openMarking(other, '2.jpg')
    await drawBox(other, centres[0])
    await markAll(review)
    await review.button('Confirm 3 parts').click()
    await expect.poll(() => storedBoxes(node, 'trays')).toEqual([3, 3, 3])
    // If a poll shows the conflict first, there is nothing left to confirm.
    await other.page.getByRole('button', { name: /^Confirm/ }).dispatchEvent('click')
    await expect(other.dialog).toContainText('Somebody else has confirmed other boxes')
    await expect(boxes(other.page)).toHaveCount(3)
    expect(await storedBoxes(node, 'trays')).toEqual([3, 3, 3])
    await other.page.setViewportSize(page.viewportSize()!)
    await auditConsole(other, 'labelling-conflict', { quick: true })
    await other.dialog.getByRole('button', { name: 'Undo' }).click()
    await expect(boxes(other.page)).toHaveCount(1)
  })

  await test.step('a confirmation can be taken back', async () => {
    await review.button('Confirm that there is no part').click()
    await expect.poll(() => storedBoxes(node, 'trays')).toEqual([3, 3, 3, 0])
    await row(review, '3.jpg').click()
    await dialog.getByRole('button', { name: 'Undo' }).click()
    await expect(row(review, '3.jpg')).toContainText('Not confirmed')
    expect(await storedBoxes(node, 'trays')).toEqual([3, 3, 3])
  })

  await test.step('an image of another size is not marked, and a truncated one not added', async () => {
    const [narrow] = await render({ page, node }, 'narrow', 1, { width: 200 })
    const whole = readFileSync(trays[0])
    writeFileSync(node.path('cut.jpg'), whole.subarray(0, whole.length - 300))
    writeFileSync(node.path('narrow.jpg'), readFileSync(narrow))
    const added = [node.path('cut.jpg'), node.path('narrow.jpg')]
    await dialog.getByLabel('Images to mark', { exact: true }).setInputFiles(added)
    await expect(dialog).toContainText(/cut\.jpg.*ends before its image does/)
    await dialog.getByRole('button', { name: 'Close the note' }).click()
    await row(review, 'narrow.jpg').click()
    await expect(dialog).toContainText('has 200 × 320 px, but the product expects 320 × 320 px')
    await expect(dialog.getByRole('button', { name: /^Confirm/ })).toBeDisabled()
    await auditConsole(review, 'labelling-size', { quick: true })
    await dialog.getByRole('button', { name: /^Remove/ }).click()
    await page
      .locator('.form-dialog')
      .getByRole('button', { name: /^Remove/ })
      .click()
    await expect(row(review, 'narrow.jpg')).toBeHidden()
  })

  await test.step('what was taught is there after a reload, and in the second tab', async () => {
    await review.button('Teach').click()
    await expect(dialog.getByRole('region', { name: 'Result of teaching' })).toBeVisible(long)
    await review.button('Done').click()
    await expect.poll(async () => (await unfinished(node))[0].edited.models).toHaveLength(1)
    await reload(page)
    await expectVerdict(page, 'PASS')
    await other.button('Done').click()
    await expect(field(other.page, 'Fewest of “part”')).toHaveValue('3')
  })

  await test.step('a count needs a limit', async () => {
    await field(page, 'Fewest of “part”').fill('')
    await field(page, 'Most of “part”').fill('')
    await expect(panel(page)).toContainText('A count without a limit passes every part.')
    await expect(review.button('Create product')).toBeDisabled()
    await field(page, 'Fewest of “part”').fill('9')
    await field(page, 'Most of “part”').fill('6')
    await expect(panel(page)).toContainText('lower limit 9 is above the upper limit 6')
    await auditConsole(review, 'labelling-limits', { quick: true })
  })

  await test.step('an edit from a tab that is behind is shown as a conflict', async () => {
    await expect(field(other.page, 'Most of “part”')).toHaveValue('6')
    await other.page.route('**/v1/unfinished-products', (route) => route.abort())
    await field(page, 'Fewest of “part”').fill('2')
    await expect.poll(async () => (await unfinished(node))[0].edited.yaml).toContain('min: 2')
    await field(other.page, 'Fewest of “part”').fill('1')
    await expect(panel(other.page)).toContainText('Somebody else has changed or discarded')
    await other.page.unrouteAll()
    await auditConsole(other, 'labelling-product-conflict', { quick: true })
    await other.button('Take the other version').click()
    await expect(field(other.page, 'Fewest of “part”')).toHaveValue('2')
  })

  await test.step('a renamed class keeps its limits, and is proposed by its new name', async () => {
    await openMarking(review, '0.jpg')
    await dialog.getByLabel('Name of class 1').fill('coin')
    await page.keyboard.press('Enter')
    const classes = async () =>
      (await itemsOf(node, 'trays')).map((it) => it.partLabels?.boxes[0].class)
    await expect.poll(async () => (await classes()).slice(0, 3)).toEqual(['coin', 'coin', 'coin'])
    await reload(page)
    await openMarking(review, '11.jpg')
    await expect(dialog).toContainText('These boxes are proposed.', long)
    await expect(dialog.getByLabel(/^Name of class/)).toHaveCount(1)
    await review.button('Teach again').click()
    await expect(dialog.getByRole('region', { name: 'Result of teaching' })).toBeVisible(long)
    await review.button('Done').click()
    await expect(field(page, 'Fewest of “coin”')).toHaveValue('2')
    await expect(field(page, 'Most of “coin”')).toHaveValue('6')
  })

  await test.step('corrected boxes of the created product outlast a reload', async () => {
    await saveAndRelease(page)
    await expect.poll(() => unfinished(node)).toEqual([])
    await review.open(node, { hash: 'products/trays' })
    await openMarking(review, '0.jpg')
    await drawBox(review, 160, 60)
    expect(await reload(page), 'the page asks first').toBe(true)
    await openMarking(review, '0.jpg')
    await expect(boxes(page)).toHaveCount(4)
  })
})

test('classes keep their keys, outlast a reload, and replace nobody else’s', async ({
  node,
  page,
  review,
  newReviewPage,
}) => {
  await review.open(node, { hash: 'products?new' })
  const colours = { Blue: '#2f62c9', Green: '#2f9e4f', Red: '#cf3a30' }
  for (const [name, colour] of Object.entries(colours)) {
    await render({ page, node }, `caps/${name}`, 3, { colour })
  }
  const tiles = (it: ReviewPage) =>
    it.dialog.getByRole('list', { name: 'Examples' }).getByRole('button')
  const stored = async () =>
    (await itemsOf(node, 'caps')).flatMap((it) => it.classes.map(({ name }) => name))
  const give = async (it: ReviewPage, key: string) => {
    await tiles(it).first().click()
    await it.page.keyboard.press(key)
  }

  await test.step('the folders give their classes even after a reload', async () => {
    await dropFolder(page, node.path('caps'))
    await review.button(/^Which kind/).click()
    await expect(review.button('Use the whole image')).toBeVisible()
    await expect.poll(async () => (await itemsOf(node, 'caps')).length).toBe(9)
    await expect(page.getByText(/^Adding/)).toBeHidden()
    await reload(page)
    await review.button('Use the whole image').click()
    await expect(tiles(review).locator('b')).toHaveText(Array(9).fill(/Blue|Green|Red/))
  })

  await test.step('ticking what passes changes no key', async () => {
    for (const name of ['Blue', 'Green']) {
      await review.dialog.getByRole('group', { name, exact: true }).getByRole('checkbox').check()
    }
    await give(review, '3')
    await expect(tiles(review).first().locator('b')).toHaveText('Red')
    await give(review, '1')
    await expect(tiles(review).first().locator('b')).toHaveText('Blue')
    await expect
      .poll(async () => (await unfinished(node))[0].edited.yaml)
      .toMatch(/Green.*pass: true/)
    expect(await reload(page), 'the page asks first').toBe(true)
    await expect(tiles(review).locator('b')).toHaveText(Array(9).fill(/Blue|Green|Red/))
    await review.button('Done').click()
    await expect.poll(stored).toHaveLength(9)
  })

  await test.step('a second tab shows the classes that were given first', async () => {
    const other = await newReviewPage('Bo')
    await other.open(node, { hash: 'products/caps' })
    for (const it of [review, other]) await it.button('Classes and examples').click()
    await expect(tiles(other).locator('b')).toHaveText(Array(9).fill(/Blue|Green|Red/))
    const name = await tiles(other).first().getAttribute('title')
    const was = await tiles(other).first().locator('b').innerText()
    const [mine, theirs] = Object.keys(colours).flatMap((it, i) =>
      it === was ? [] : { it, key: `${i + 1}` },
    )
    await expect(tiles(review).first()).toHaveAttribute('title', name!)
    // Without its polls, the second tab learns of the conflict only when it saves.
    await other.page.route(/\/v1\/testsets\/caps(\?|$)/, (route) => route.abort())
    await give(other, theirs.key)
    await give(review, mine.key)
    await review.button('Done').click()
    await expect(review.dialog).toBeHidden()
    const saved = await stored()
    await other.button('Done').click()
    await expect(other.dialog).toContainText('Somebody else has changed these labels')
    await other.page.unrouteAll()
    await expect(other.dialog).toContainText('Somebody else has given classes')
    await expect(tiles(other).first().locator('b')).toHaveText(mine.it)
    await other.page.setViewportSize(page.viewportSize()!)
    await auditConsole(other, 'labelling-classes-conflict', { quick: true })
    await other.button('Done').click()
    await expect(other.dialog).toBeHidden()
    expect(await stored()).toEqual(saved)
  })

  await test.step('discarding the product removes its images', async () => {
    await review.button('Discard').click()
    await auditConsole(review, 'labelling-discard', { quick: true })
    await review.button('Discard the product').click()
    await expect.poll(() => unfinished(node)).toEqual([])
    expect(await node.get('v1/testsets')).toEqual({ sets: [] })
  })
})

test('a dropped folder with boxes adds nothing until a person has said what they mark', async ({
  node,
  page,
  review,
}) => {
  await review.open(node, { hash: 'products?new' })
  const files = await render({ page, node }, 'coins', 3)
  const coco = {
    images: files.map((_, id) => ({ id, file_name: `${id}.jpg`, width: side, height: side })),
    categories: [{ id: 1, name: 'coin' }],
    annotations: files.flatMap((_, id) =>
      centres.map((x) => ({ image_id: id, category_id: 1, bbox: [x - 28, 130, 56, 60] })),
    ),
  }
  writeFileSync(node.path('coins/annotations.json'), JSON.stringify(coco))
  await dropFolder(page, node.path('coins'))
  await expect(page.getByRole('textbox', { name: 'Product name' })).toHaveValue('coins')
  await review.button(/^Is everything there/).click()
  await expect(review.dialog).toContainText('has boxes in 3 images')
  await auditConsole(review, 'labelling-question', { quick: true })
  expect(await node.get('v1/testsets')).toEqual({ sets: [] })
  await review.button('They mark parts').click()
  await review.button(/^Count by example/).click()
  await expect.poll(() => storedBoxes(node, 'coins')).toEqual([3, 3, 3])
  expect((await itemsOf(node, 'coins')).map(({ kind }) => kind)).toEqual(
    Array(3).fill('TEST_KIND_GOOD'),
  )
  await review.button('Mark the parts').click()
  await expect(review.button('Teach')).toBeEnabled()
})

test.describe('with a camera', () => {
  test.use({ nodeSetup: { cameras: true, settings: { 'recipes.dir': '' } } })

  test('a template from a simulated camera keeps its origin through a reload', async ({
    node,
    page,
    review,
  }) => {
    const camera = await startCamera(node)
    await review.open(node, { hash: 'products?new' })
    await review.button('From a camera').click()
    await review.button('Create station').click()
    await page.getByRole('radio', { name: camera.serial }).click()
    await review.button('Add camera').click()
    const states = async () => (await node.results('simulated=only')).map((it) => it.image.state)
    await expect.poll(states).toContain('IMAGE_STATE_KEPT')
    await review.button('Use the latest image').click()
    await page.getByRole('textbox', { name: 'Product name' }).fill('cover')
    await chooseCheck(page, /^Presence/)
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    const size = [480, 480]
    await review.drag(await placeOf(page, size, 4, 4), await placeOf(page, size, 30, 30))
    await expectVerdict(page, 'PASS')
    await expect.poll(async () => (await unfinished(node))[0].edited.yaml).toContain('brightness:')
    await reload(page)
    await expectVerdict(page, 'PASS')
    await saveAndRelease(page)
    await expect(page).toHaveURL(/station=station-1/)
    const { yaml } = await node.get<{ yaml: string }>('v1/recipes/cover/revisions/0')
    expect(yaml).toMatch(/origin: "?line-1\/station-1\//)
  })
})
