// The filmstrip shows the product's collection, so one upload serves the editor, the test and teaching.
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { Page } from '@playwright/test'
import type { GetTestSetResponse } from '../src/wire.gen.ts'
import { audit, auditConsole } from './support/audit.ts'
import { addImages, countsOf, expectTested, long } from './support/collection.ts'
import {
  addCheck,
  expectVerdict,
  field,
  panel,
  placeOf,
  shareOfWindow,
  tryFiles,
} from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, chooseCheck, openTab, saveAndRelease } from './support/journey.ts'
import type { AssayNode } from './support/node.ts'
import { chooseGrade } from './support/teaching.ts'

test.use({ viewport: { width: 1280, height: 800 }, nodeSetup: {} })

const side = 480
const size = [side, side]

/** Runs in the page, and returns an image's RGB pixels in base64. */
async function readPixels(url: string): Promise<string> {
  const image = await createImageBitmap(await (await fetch(url)).blob())
  const pen = new OffscreenCanvas(image.width, image.height).getContext('2d')!
  pen.drawImage(image, 0, 0)
  const rgb = pen.getImageData(0, 0, image.width, image.height).data.filter((_, i) => i % 4 < 3)
  return btoa(Array.from(rgb, (it) => String.fromCharCode(it)).join(''))
}

function toBMP(rgb: Buffer): Buffer {
  const header = Buffer.alloc(54)
  header.write('BM')
  // The offsets are those of the file's size, the pixels' start, the header's size, width, height, planes and depth.
  const fields = { 2: 54 + rgb.length, 10: 54, 14: 40, 18: side, 22: -side, 26: 1, 28: 24 }
  for (const [at, value] of Object.entries(fields)) header.writeInt32LE(value, Number(at))
  return Buffer.concat([header, rgb.map((_, i) => rgb[i + 2 - 2 * (i % 3)])])
}

/** Saves a rendered cover under a name such as good-1.bmp. No browser can decode a PPM file. */
async function saveCover(page: Page, node: AssayNode, name: string): Promise<string> {
  const [kind, number, format] = name.split(/[-.]/)
  const url = `${node.url}v1/sample/${kind}/${number}`
  const path = node.path(name)
  if (format === 'jpg') writeFileSync(path, await (await page.request.get(url)).body())
  else {
    const rgb = Buffer.from(await page.evaluate(readPixels, url), 'base64')
    const ppm = Buffer.concat([Buffer.from(`P6\n${side} ${side}\n255\n`), rgb])
    writeFileSync(path, format === 'bmp' ? toBMP(rgb) : ppm)
  }
  return path
}

test('images are uploaded once, and serve the editor, the test and teaching', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  await review.open(node, { hash: 'products?new' })
  const covers = (...names: string[]) => Promise.all(names.map((it) => saveCover(page, node, it)))
  const good = await covers('good-0.bmp', 'good-1.ppm', ...[2, 3, 4, 5].map((n) => `good-${n}.jpg`))
  const bad = await covers(...[0, 1, 2, 3, 4].map((n) => `bad-${n}.jpg`))
  const [unlabelled] = await covers('good-6.jpg')
  const strip = page.getByRole('region', { name: 'Filmstrip' })
  const sample = (name: string) => strip.getByRole('button', { name })

  await test.step('a new product takes its images along when it is first saved', async () => {
    await beginProduct(page, 'lid', good[0], /^Presence/)
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    await review.drag(await placeOf(page, size, 4, 4), await placeOf(page, size, 30, 30))
    await expectVerdict(page, 'PASS')
    await tryFiles(page, good)
    await review.button('Label as good').click()
    await expect(review.button(/^Label as/), 'nothing stays selected').toHaveCount(0)
    await expect(sample('good-2.jpg').locator('.badge')).toHaveText(['Good'])
    await expect(sample('good-1.ppm').locator('canvas')).toHaveJSProperty('width', 192)
    await tryFiles(page, unlabelled)
    await saveAndRelease(page)
    await openTab(page, 'Images')
    await expectTested(review, 7)
    await expect(countsOf(page, 'Test result')).toHaveText([/ of 6$/])
  })

  await test.step('later images join at once, and are still there after a reload', async () => {
    await openTab(page, 'Editor')
    writeFileSync(node.path('broken.bmp'), 'BM')
    await tryFiles(page, [...bad, node.path('broken.bmp')])
    await expect(panel(page)).toContainText(/Not added.*: 1\..*broken\.bmp/)
    await expect(strip).toContainText('5 selected')
    for (const file of [...good, ...bad, unlabelled]) rmSync(file)
    await page.reload()
    await expect(strip).toContainText('8 of 12 judged')
    await review.button('Go on').click()
    await expect(strip).toContainText('12 of 12 judged')
    await sample('good-0.bmp').click()
    await expectVerdict(page, 'PASS')
  })

  await test.step('many are labelled at once, and calling a bad one good needs a reason', async () => {
    await review.button('Show all 12').click()
    await sample('bad-0').click()
    await sample('bad-4').click({ modifiers: ['Shift'] })
    await review.button('Label as bad').click()
    await expect(strip.locator('[data-label=bad]')).toHaveCount(5)
    await expect(strip).toContainText('0 selected')
    await auditConsole(review, 'filmstrip', { quick: true })
    await review.button('Close the grid').click()
    await sample('bad-0').click()
    await review.button('Label as good').click()
    await expect(review.dialog.getByLabel('Reason')).toBeVisible()
    await review.button('Cancel').click()
  })

  await test.step('teaching takes the labelled ones, unless they are reserved', async () => {
    const usesOfBad = async () => {
      const { items } = await node.get<GetTestSetResponse>('v1/testsets/lid')
      return [...new Set(items.filter((it) => it.file.startsWith('bad')).map((it) => it.use))]
    }
    expect(await usesOfBad()).toEqual(['IMAGE_USE_TEACHING'])
    await review.button('Show all 12').click()
    await sample('bad-0').click()
    await sample('bad-4').click({ modifiers: ['Shift'] })
    await review.button('Reserve for testing').click()
    await expect.poll(usesOfBad).toEqual(['IMAGE_USE_TESTING'])
    await review.button('Close the grid').click()
    await addCheck(review, /^Surface/, size, [40, 40, 440, 440])
    await expect(panel(page).getByRole('combobox', { name: 'Model' })).not.toContainText(
      /pcb-pair|steel/,
    )
    await review.button('Teach').click()
    await chooseGrade(review, 'fast')
    await page.getByLabel('Seconds from one part').fill('60')
    await expect(review.dialog).toContainText('6 good, 0 bad')
    await review.dialog.getByRole('button', { name: 'Teach', exact: true }).click()
    await expect(review.dialog).toContainText(/false calls \d of 6/i, long)
    await review.button('Done').click()
    // The gate blocks a version that is slower than its budget, which a busy machine must not cause.
    await review.button('General').click()
    await page.getByLabel('Budget, ms').fill('60000')
    await saveAndRelease(page, 'Check the surface')
  })

  await test.step('the chart proposes a threshold, and an escape is accepted once', async () => {
    await openTab(page, 'Images')
    await expectTested(review, 12)
    await expect(countsOf(page, 'At this threshold')).toHaveText([/ of 5$/])
    await page.getByText('About this chart').click()
    await expect(page.getByText('The proposal is to review at')).toBeVisible()
    await page.getByRole('slider', { name: 'Review at' }).press('End')
    // At the very end, a taught model could stop no part, which would need a consent of its own.
    await page.getByRole('slider', { name: 'Review at' }).press('ArrowLeft')
    await page.getByLabel('Reason for the change').fill('A trial')
    await page.getByLabel(/^I accept: Missed/).check()
    await review.button('Save and release').click()
    await expect(page.getByText('Released. The new version')).toBeVisible(long)
  })
})

test('mistakes are counted alike everywhere, and a newly missed image is accepted', async ({
  node,
  page,
  review,
}) => {
  // The limits are too high at first. Lowering them mends three false calls and two misses, but loses grey-95.
  const greys = { good: [100, 101, 102, 120, 121, 122], defect: [30, 95, 145, 146] }
  const saveGrey = (grey: number, ...path: string[]) =>
    writeFileSync(
      node.path(...path),
      Buffer.concat([Buffer.from('P5\n64 64\n255\n'), Buffer.alloc(64 * 64, grey)]),
    )
  for (const [folder, levels] of Object.entries(greys)) {
    mkdirSync(node.path('lamps', folder), { recursive: true })
    for (const grey of levels) saveGrey(grey, 'lamps', folder, `grey-${grey}.pgm`)
  }
  const recipe = [
    'name: lamp',
    'budget: 60s',
    'image: {size: [64, 64]}',
    'regions: [{name: glow, tool: glow, box: [8, 8, 56, 56]}]',
    'tools: {glow: {brightness: {min: 110, max: 150}}}',
  ]
  writeFileSync(node.path('lamp.yaml'), recipe.join('\n'))
  await node.cli(['recipes', 'apply', 'lamp.yaml', '--reason=A check'])
  await node.cli(['collection', 'add', 'lamp', 'lamps'])
  const tile = page.getByRole('link', { name: 'lamp Active' })
  const header = page.locator('.product-quality')
  const strip = page.getByRole('region', { name: 'Filmstrip' })
  const first = 'Missed 2 of 4, false calls 3 of 6'
  const change = 'Missed 2 → 1 of 4, false calls 3 → 0 of 6'

  await test.step('the list starts no test, but the header does', async () => {
    const started: string[] = []
    page.on('request', (it) => void (it.url().endsWith('/test') && started.push(it.url())))
    await review.open(node, { hash: 'products' })
    await expect(tile).toContainText('not tested yet: 10')
    await expect(tile).toContainText('No parts yet')
    expect(started).toEqual([])
    await tile.click()
    await expect(header).toContainText(first)
    await expect(header).not.toContainText('Not yet tested')
  })

  await test.step('the filmstrip marks and filters the mistakes', async () => {
    await expect(strip).toContainText(first)
    await expect(strip.getByRole('button', { name: /^grey-14\d.*: Missed/ })).toHaveCount(2)
    await expect(strip.locator('[data-mistake] .badge.pass')).toHaveCount(0)
    await strip.getByRole('button', { name: 'grey-145' }).click()
    await auditConsole(review, 'mistakes-filmstrip')
    await strip.getByRole('combobox').selectOption({ label: 'Mistakes 5' })
    await expect(strip.getByRole('listitem')).toHaveCount(5)
    await field(page, 'Darkest grey level').fill('90')
    await field(page, 'Brightest grey level').fill('135')
    await expect(strip).toContainText(change)
    await expect(strip.getByRole('listitem')).toHaveText([/grey-95.*Missed/])
    await review.screenshot('mistakes-edited')
  })

  await test.step('the gate shows the gain, and needs a consent to the image', async () => {
    await saveAndRelease(page, 'Lower limits')
    const gate = review.section('Draft 1')
    await expect(gate).toContainText(change)
    await expect(gate).toContainText('It would miss 1 bad image')
    await expect(page.getByText('Images judged')).toBeVisible()
    expect(await page.getByRole('main').innerText()).not.toMatch(/interval|p99|unknown/)
    await auditConsole(review, 'mistakes-gate')
    await review.button('Accept these images…').click()
    await expect(review.dialog).toContainText(change)
    const consent = review.dialog.getByLabel('I accept: grey-95.pgm')
    await expect(consent).not.toBeChecked()
    await expect(review.dialog.getByLabel('Reason')).toHaveValue('')
    await review.dialog.getByLabel('Reason').fill('A dim lamp does no harm')
    await review.button('Accept and release').click()
    await expect(consent).toBeFocused() // the browser refuses the form
    await consent.check()
    await review.screenshot('mistakes-accept-en')
    await review.button('Accept and release').click()
    await expect(review.dialog).toBeHidden()
    expect(await node.cli(['audit', '--overrides', '--json'])).toMatch(/may miss defect\/grey-95/)
  })

  const released = 'Missed 1 of 4, false calls 0 of 6'
  await expect(header).toContainText(released)
  await review.navigate('products')
  await expect(tile).toContainText(released)

  await test.step('a test image of a command keeps its use if it is added again', async () => {
    await tile.click()
    await openTab(page, 'Images')
    saveGrey(110, 'new.pgm')
    await addImages(page, 'good', 'teaching', [
      node.path('lamps/good/grey-100.pgm'),
      node.path('new.pgm'),
    ])
    await expect(page.getByRole('paragraph').getByText('their use: grey-100.pgm.')).toBeVisible()
    const { items } = await node.get<GetTestSetResponse>('v1/testsets/lamp')
    const taught = items.filter(({ use }) => use === 'IMAGE_USE_TEACHING')
    expect(taught.map(({ file }) => file)).toEqual(['new.pgm'])
    await node.post('v1/testsets/lamp/items/remove', { items: [taught[0].id], by: 'Li' })
    await review.navigate('products')
  })

  await test.step('counts say so if their images chose the settings', async () => {
    const { items } = await node.get<{ items: { id: string }[] }>('v1/testsets/lamp')
    const fitted = items.slice(0, 7).map(({ id }) => `${id.slice(0, 6)}-${id.slice(-6)}`)
    const edited = [...recipe, `fitted_to: ${JSON.stringify(fitted)}`].join('\n')
    writeFileSync(node.path('lamp.yaml'), edited.replace('110, max: 150', '90, max: 135'))
    await node.cli(['recipes', 'apply', 'lamp.yaml', '--base=2', '--reason=Fitted'])
    await tile.click()
    const noted = `${released} (limits set from 7 of these images)`
    for (const place of [header, strip]) await expect(place).toContainText(noted)
    await header.getByText(released).click()
    await auditConsole(review, 'mistakes-fitted', { quick: true })
    await review.navigate('products')
    await expect(tile).toContainText(noted)
    await review.screenshot('mistakes-list')
  })
})

test('one folder gives a new product its name, its template and 40 labelled images', async ({
  node,
  page,
  review,
}) => {
  await page.setViewportSize({ width: 1366, height: 800 })
  await review.open(node, { hash: 'products?new' })
  for (const [kind, count] of Object.entries({ bad: 10, good: 30 })) {
    mkdirSync(node.path('Pump lids', kind), { recursive: true })
    for (let n = 0; n < count; n++) {
      const file = await saveCover(page, node, `${kind}-${n}.jpg`)
      renameSync(file, node.path('Pump lids', kind, basename(file)))
    }
  }
  await page.getByLabel('Folder of good parts').setInputFiles(node.path('Pump lids'))
  await expect(page.getByLabel('Product name')).toHaveValue('pump-lids')
  await expect(page.getByText(/good-0\.jpg.*and 39 more/)).toBeVisible()
  await review.screenshot('filmstrip-new-product')
  await chooseCheck(page, /^Presence/)
  await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
  await review.drag(await placeOf(page, size, 200, 200), await placeOf(page, size, 280, 280))
  const strip = page.getByRole('region', { name: 'Filmstrip' })
  await expect(strip).toContainText('40 of 40 judged')
  await expect(strip).toContainText(/Missed \d+ of 10, false calls \d+ of 30/)
  await expect(strip.getByRole('listitem').locator('.badge')).toHaveCount(40)
  expect((await shareOfWindow(page)).canvas).toBeGreaterThanOrEqual(0.5)
  await audit(review, 'filmstrip-forty')

  // The node already has the labels, so the gate sees that this check misses most of the bad lids.
  await review.button('Create product').click()
  await expect(page.getByText(/It would pass \d+ images with the label Bad/)).toBeVisible()
  const uses = async () => {
    const { items = [] } = await node.get<GetTestSetResponse>('v1/testsets/pump-lids')
    return items.map(({ use }) => use)
  }
  await expect.poll(uses).toEqual(Array(40).fill('IMAGE_USE_TEACHING'))
})
