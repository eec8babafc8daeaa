// The liner of a cap is measured within a ring, and its seal is checked by colour, all with the mouse.
import { writeFileSync } from 'node:fs'
import { audit } from './support/audit.ts'
import { long } from './support/collection.ts'
import { addCheck, auditEditor, bar, canvas, expectVerdict, field } from './support/editor.ts'
import { marks, panel, placeOf, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct } from './support/journey.ts'

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '' } },
})

const size = [320, 240]

/** Runs in the page. Draws discs around the image's centre, each with a radius and a colour. Returns a PNG in base64. */
function drawCap(discs: [number, string][]): string {
  const image = Object.assign(document.createElement('canvas'), { width: 320, height: 240 })
  const pen = image.getContext('2d')!
  for (const [radius, colour] of discs) {
    pen.fillStyle = colour
    pen.beginPath()
    pen.arc(160, 120, radius, 0, 2 * Math.PI)
    pen.fill()
  }
  return image.toDataURL().split(',')[1]
}

test('a ring finds the liner, and a click picks the seal', async ({ node, page, review }) => {
  const [good, empty] = [node.path('good.png'), node.path('empty.png')]
  const discs: [number, string][] = [
    [400, '#202020'],
    [110, '#b0b0b8'],
    [70, '#3050a0'],
    [36, '#c03028'],
    [28, '#3050a0'],
  ]
  writeFileSync(good, await page.evaluate(drawCap, discs), 'base64')
  writeFileSync(empty, await page.evaluate(drawCap, discs.slice(0, 2)), 'base64')
  const dim = node.path('dim.png')
  const inHalfTheLight = discs.map(([radius, colour]): [number, string] => [
    radius,
    `color-mix(in srgb, ${colour}, black)`,
  ])
  writeFileSync(dim, await page.evaluate(drawCap, inHalfTheLight), 'base64')
  const at = (x: number, y: number) => placeOf(page, size, x, y)
  const numberIn = async (name: string) => Math.round(Number(await field(page, name).inputValue()))
  await page.goto(node.url)
  await beginProduct(page, 'cap', good, /^A circle/)

  await test.step('a refused circle stays, and can be widened', async () => {
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    await review.drag(await at(140, 100), await at(180, 140))
    await expect(panel(page).getByText(/calipers agree on no edge/)).toBeVisible()
    await expect(canvas(page).locator('.shape[data-shape=draft]')).toBeVisible()
    await review.drag(await at(180, 120), await at(250, 120))
    await expect.poll(() => numberIn('Nominal')).toBe(140)
  })

  await test.step('the search and its profile are shown', async () => {
    await expectVerdict(page, 'PASS')
    await expect(marks(page, 'scans')).toBeVisible()
    await expect(page.getByText('does not look for burrs or chips.')).toBeVisible()
    await review.drag(await at(214, 120), await at(205, 120))
    await page.getByLabel('What to measure').selectOption('centre_x')
    await expect.poll(() => numberIn('Nominal')).toBe(160)
    await expectVerdict(page, 'PASS')
    await auditEditor(review, 'editor-circle')
    await page.getByText('Advanced settings').click()
    await expect(panel(page).locator('path[data-curve]')).toHaveCount(4)
    await expect(field(page, 'Inner ring')).toHaveValue('0.5')
  })

  await test.step('a colour is clicked, and counted within a ring', async () => {
    await addCheck(review, /^Area of a colour/, size, [120, 80, 200, 160])
    const coverage = bar(page, 'Area of the colour')
    await expect(coverage).toContainText(/7\d\.\d+ %/)
    await field(page, 'Upper limit').fill('95')
    const seal = await at(160, 88)
    await page.mouse.move(seal.x, seal.y)
    await expect(canvas(page)).toContainText(/Hue 3°\sSaturation 79 %\sBrightness 192/)
    await page.mouse.click(seal.x, seal.y)
    await expect(coverage).toContainText(/2\d\.\d+ %/)
    await expect(field(page, 'Upper limit')).toHaveValue('95')
    await page.getByLabel('Only within a ring').check()
    await expect(coverage).toContainText(/4\d\.\d+ %/)
    await expectVerdict(page, 'PASS')
    await expect(marks(page, 'pixels')).toBeVisible()
    await auditEditor(review, 'editor-colour-area')
  })

  await tryFiles(page, empty)
  await expectVerdict(page, 'FAIL')
  await review.button(/^circle/).click()
  await expect(bar(page, 'Result of circle')).toContainText('Edge not found')

  await test.step('a value can go to the PLC although this image lacks it', async () => {
    await review.button('General').click()
    await page.getByLabel('PLC value 0').selectOption({ label: 'Centre X (circle)' })
  })

  await test.step('half the light is no fault of the part', async () => {
    await tryFiles(page, dim)
    await expectVerdict(page, 'UNDETERMINED')
    await expect(panel(page).getByText(/too dark/i)).toBeVisible()
    await field(page, 'Lowest brightness').scrollIntoViewIfNeeded()
    await review.screenshot('editor-image-limits')
  })
})

test('a product that only ejects is warned of until it has image limits', async ({ node }) => {
  const file = node.path('cap.yaml')
  const statusWith = async (limits: string, ...base: string[]) => {
    writeFileSync(
      file,
      `{name: cap, budget: 1s, eject_only: true, image: {size: [320, 240]${limits}},
        regions: [{name: seal, tool: seal, box: [0, 0, 99, 99]}], tools: {seal: {brightness: {min: 9}}}}`,
    )
    await node.cli(['recipes', 'apply', file, '--reason', 'a test', ...base])
    return node.cli(['status'])
  }
  expect(await statusWith('')).toMatch(/WARNING.*only ejects and has no image limit/)
  expect(await statusWith(', min_mean: 60', '--base', '1')).not.toContain('only ejects')
})

/** Runs in the page. Draws a bottle with a moulded step in its middle, and an amber drink of the same brightness. */
function drawBottle({ level = 145, grey = 120, top = 200 }): string {
  const image = Object.assign(document.createElement('canvas'), { width: 320, height: 240 })
  const pen = image.getContext('2d')!
  for (const [y, colour] of [
    // The glass has a faint tint, because a colour channel refuses the image of a mono camera.
    [0, `rgb(${top} ${top} ${top - 3})`],
    [120, `rgb(${grey} ${grey} ${grey - 3})`],
    [level, `rgb(${grey + 30} ${grey} 30)`],
  ] as const) {
    pen.fillStyle = colour
    pen.fillRect(0, y, 320, 240)
  }
  return image.toDataURL().split(',')[1]
}

test('bad images move a level from the wrong edge', async ({ node, page, review }) => {
  const bottle = async (name: string, look: Parameters<typeof drawBottle>[0]) => {
    writeFileSync(node.path(`${name}.png`), await page.evaluate(drawBottle, look), 'base64')
    return node.path(`${name}.png`)
  }
  const label = async (files: string[], as: string) => {
    await tryFiles(page, files)
    await review.button(`Label as ${as}`).click()
  }
  const good = await Promise.all([0, 1, 2, 3, 4].map((n) => bottle(`good-${n}`, { grey: 118 + n })))
  const empty = await bottle('empty', { level: 240 })
  const blank = await bottle('blank', { level: 240, grey: 170, top: 150 })
  const { dialog } = review
  await page.goto(node.url)
  await beginProduct(page, 'bottle', good[0], /^A level/)
  await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
  await auditEditor(review, 'editor-second-step')
  await review.drag(await placeOf(page, size, 140, 70), await placeOf(page, size, 180, 170))
  await expectVerdict(page, 'PASS')
  await auditEditor(review, 'editor-level')

  await test.step('a level is offered no setting of a model, a burr or a circle', async () => {
    await page.getByText('Advanced settings').click()
    await expect(page.getByLabel('Edge from')).toBeVisible()
    await review.screenshot('editor-level-advanced')
    await expect(page.getByLabel(/Least number of edges|Purpose|^Circle|Defect code/)).toHaveCount(
      0,
    )
    await review.button('General').click()
    await expect(page.getByLabel('Calibration')).toBeVisible()
    await expect(page.getByLabel(/more defects than|spot-checked/)).toHaveCount(0)
    await review.button('Checks').click()
  })
  await label(good, 'good')
  await label([empty], 'bad')

  await test.step('the dialog says what the images chose', async () => {
    await review.button('Set limits').click()
    await expect(dialog).toContainText(/Missed 1 → 0 of 1.*measure another edge\?/, long)
    await expect(dialog.getByText(/other settings for level/)).toBeHidden()
    await expect(review.button('Use these limits')).toBeDisabled()
    await dialog.getByLabel('Keep the present edge').click()
    await expect(dialog).toContainText('Missed 1 → 1 of 1', long)
    await expect(dialog.getByRole('button', { name: /^empty.png: Missed/ })).toBeVisible()
    await expect(dialog.locator('.badge.pass')).toHaveCount(0)
    await review.screenshot('editor-move-declined')
    await review.button('Cancel').click()
    await review.button('Set limits').click()
    await dialog.getByLabel('Use the new edge').check(long)
    await audit(review, 'editor-fitted')
    await review.button('Use these limits').click()
    await expect(page.getByLabel('Edge from')).toContainText('Blue to yellow')
    await expect(review.button(/^empty.png:.* Fail$/)).toBeVisible()
  })

  await test.step('a check that finds nothing is named first', async () => {
    await label([blank], 'good')
    await review.button('Set limits').click()
    await expect(dialog).toContainText(/finds nothing in 1 of 6 good images.*These limits/, long)
    await audit(review, 'editor-finds-nothing')
  })
})
