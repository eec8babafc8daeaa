// An engineer edits a product on its page, and a viewer reads it.
import { appendFileSync, cpSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { addCheck, bar, canvas, expectNoScrolling, expectVerdict } from './support/editor.ts'
import { cutOffOptions, field, marks, panel, placeOf, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseCheck, openTab, saveAndRelease, saveDraft } from './support/journey.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import { filesIn } from './support/teaching.ts'

/** Of a rendered cover, in pixels. */
const side = 480
const size = [side, side]

const lid = `name: lid
model: cover
reference: {folder: lid-template}
image: {size: [${side}, ${side}]}
regions:
  - {name: plate, kind: exclude, box: [200, 300, 280, 340]}   # its print differs
classes:
  "*": {review_at: 0.5}
budget: 2s
fallback: REVIEW
`

test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    settings: { 'access.require': 'always', 'models.dir': 'my-models' },
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
      for (const file of goodCovers(node)) cpSync(file, node.path('few', file.slice(-7)))
      await node.addTaughtFiles('cover', ['--name=cover', '--size=128', '--align=none', 'few'])
      cpSync(goodCovers(node)[0], node.path('recipes/lid-template/part.jpg'))
      writeFileSync(node.path('recipes/lid.yaml'), lid)
    },
    async populate(node) {
      await node.addUser('eva', '--role=engineer')
      await node.addUser('vera', '--role=viewer')
      await node.stream([blockedBore(node)], { line: 'L1', station: 'covers', recipe: 'cover' })
    },
  },
})

const goodCovers = (node: AssayNode) => filesIn(node.path('covers/good')).slice(0, 8)
const blockedBore = (node: AssayNode) => node.path('covers/defective/cover-303.jpg')
const onScreen = (page: Page, x: number, y: number) => placeOf(page, size, x, y)
const unfold = (page: Page) => page.getByText('Advanced settings').click()

async function openYaml(review: ReviewPage) {
  await review.button('General').click()
  await review.button('Product as YAML').click()
  return review.page.getByRole('textbox', { name: 'Product as YAML' })
}

async function replaceTemplate(review: ReviewPage, file: string) {
  await panel(review.page).getByRole('button', { name: 'Template', exact: true }).click()
  await review.page.getByLabel('Template file').setInputFiles(file)
  await expect(review.button('Discard')).toBeEnabled()
}

async function open(review: ReviewPage, node: AssayNode, user: string, hash: string) {
  await review.open(node, { hash })
  await review.logIn(user)
  await expect(canvas(review.page)).toBeVisible()
}

/** The box of the selected shape must be within two pixels of this one. */
async function expectBox(page: Page, box: number[]): Promise<void> {
  await expect(async () => {
    for (const [i, name] of ['Left', 'Top', 'Right', 'Bottom'].entries()) {
      const value = Number(await page.getByLabel(name, { exact: true }).inputValue())
      expect(Math.abs(value - box[i]), `${name} is ${value}`).toBeLessThanOrEqual(2)
    }
  }).toPass()
}

test('a product gets a template and a taught tool, is tried after each edit, and becomes a draft', async ({
  node,
  page,
  review,
}) => {
  const save = review.button('Save')
  await open(review, node, 'eva', 'products/cover')

  await test.step('draw and teach', async () => {
    await replaceTemplate(review, goodCovers(node)[0])
    await addCheck(review, /^Presence/, size, [176, 176, 304, 304])
    await unfold(page)
    await expectBox(page, [176, 176, 304, 304])
    await page.getByLabel('Name of the check').fill('bore')
    await unfold(page)
    await review.button(/^Teach it from/).click()
    await expect(page.getByText('Still to teach: bore')).toBeVisible()
    await expect(save).toBeDisabled()

    await review.button('Teach').click()
    await page.getByLabel('Images of good parts').setInputFiles(goodCovers(node))
    await review.dialog.getByRole('button', { name: 'From a camera' }).last().click()
    await review.dialog.getByRole('button', { name: 'cover-303' }).click()
    await page.locator('.frame-picker .button-primary').click()
    await expect(page.getByText('8 good, 1 bad')).toBeVisible()
    await review.dialog.getByRole('button', { name: 'Teach' }).click()
    await review.button('Accept the guess').click()
    await expect(page.getByText(/Taught from [789] examples/)).toBeVisible()
    await expect(review.dialog).toContainText(/Missed 0 of 1.*had already flagged 1.*Boxes: 1/)
    await auditConsole(review, 'teach-tool', { quick: true })
    await review.button('Done').click()
    await expect(review.dialog).toBeHidden()
    await expect(save).toBeEnabled()
    await expect(page.getByText('Teach again: ')).toHaveCount(0)
  })

  await test.step('try', async () => {
    await review.button('From a camera').click()
    await review.dialog.getByRole('button', { name: 'cover-303' }).click()
    await review.button('Take 1').click()
    await expectVerdict(page, 'FAIL')
    await expect(bar(page, 'Result of bore')).toContainText('Missing')
    await expect(review.button(/^whole/)).toContainText('Review')
    await expect(marks(page, 'defect').filter({ hasText: /anomaly \d\.\d\d/i })).not.toHaveCount(0)
    await auditConsole(review, 'product')

    await tryFiles(page, goodCovers(node)[0])
    await expectVerdict(page, 'PASS')
    await review.button('General').click()
    await page.getByLabel('Highest brightness').fill('255')
    await page.getByLabel('Lowest brightness').fill('250')
    await expectVerdict(page, 'UNDETERMINED')
    await expect(panel(page)).toContainText(/This image was not judged.*250/)
    await auditConsole(review, 'product-limits')
    await review.button('Undo').click()
    await expect(page.getByLabel('Lowest brightness')).not.toHaveValue('250')
    await expectVerdict(page, 'PASS')
    await page.getByLabel('Budget, ms').fill('900')
  })

  await test.step('edit the text', async () => {
    const text = await openYaml(review)
    await expect(text).toContainText('budget: 900ms')
    await text.press('Control+Home')
    await page.keyboard.insertText('\nmax_defect: 3\n')
    const problem = page.getByRole('listitem').filter({ has: review.button('Line 2') })
    await expect(problem).toContainText('max_defects')
    await expect(save).toBeDisabled()
    await auditConsole(review, 'product-yaml')
    await review.button('Line 2').click()
    await page.keyboard.press('Shift+End')
    await page.keyboard.insertText('max_defects: 3')
    await expectVerdict(page, 'PASS')
  })

  await test.step('save', async () => {
    expect(await node.resultsFromCli(), 'trying records nothing').toHaveLength(1)
    await saveDraft(page, 'check the bore')
    await expect(page).toHaveURL(/draft=[0-9a-f]{12}$/)
    expect(await node.cli(['recipes', 'cover'])).not.toContain('bore')

    await node.cli(['recipes', 'release', page.url().slice(-12), '--reason=tried'])
    expect(await node.cli(['recipes', 'cover'])).toMatch(/max_defects: 3.*# an operator decides/s)
    await node.stream([blockedBore(node)], { line: 'L2', station: 'covers', recipe: 'cover' })
    expect((await node.resultsFromCli('--line=L2'))[0].effective?.verdict).toBe('VERDICT_FAIL')
  })
})

test('a brightness tool is set in its form, and an operator sees its value', async ({
  node,
  page,
  review,
}) => {
  await open(review, node, 'eva', 'products/lid')
  await addCheck(review, /^Presence/, size, [200, 300, 280, 340])
  await expect(review.button(/^presence/)).toContainText('Pass')
  await field(page, 'Brightest').fill('')
  await field(page, 'Darkest').fill('250')
  await expectVerdict(page, 'FAIL')
  await expect(bar(page, 'Brightness').getByRole('img')).toHaveAccessibleName('Fail (minimum 250)')

  await review.button('General').click()
  await page.getByLabel('Eject only, without review').check()
  await expect(page.getByText('the gate needs bad images from you')).toBeVisible()
  await expectVerdict(page, 'FAIL')
  await review.screenshot('product-eject')

  await saveAndRelease(page, 'check the plate')
  await page.goto(`${node.url}#products/lid/images`)
  await expect(page.getByText('The line only ejects, so the gate needs bad images')).toBeVisible()
  await node.stream([goodCovers(node)[0]], { line: 'L2', station: 'lids', recipe: 'lid' })
  const [{ id }] = await node.resultsFromCli('--line=L2')
  await page.goto(`${node.url}#results?id=${id}`)
  await expect(
    page.getByRole('heading', { name: 'Brightness below the limit (presence)' }),
  ).toBeVisible()
  await expect(page.getByRole('img', { name: 'Fail (minimum 250)' }).first()).toBeVisible()
  await expect(page.getByRole('img', { name: /^Score/ })).toHaveCount(0)
  await expect(page.getByText('needs no review. You can still decide it.')).toBeVisible()
  expect(await node.resultsFromCli('--line=L2', '--open')).toEqual([])
})

/** Runs in the page. Draws a disc, a bar and a printed line on 600 x 400 px, and returns the PNG in base64. */
function drawKit({ radius = 40, colour = 'navy', burr = 0 }): string {
  const image = Object.assign(document.createElement('canvas'), { width: 600, height: 400 })
  const pen = image.getContext('2d')!
  pen.fillStyle = 'gainsboro'
  pen.fillRect(0, 0, image.width, image.height)
  pen.fillStyle = colour
  pen.arc(120, 140, radius, 0, 2 * Math.PI)
  pen.fill()
  if (burr) pen.fillRect(116, 178, 8, burr + 2)
  pen.fillStyle = 'black'
  pen.fillRect(400, 20, 80, 240)
  pen.font = '32px sans-serif'
  pen.fillText('LOT A4711', 60, 340)
  return image.toDataURL().split(',')[1]
}

test('each kind of check passes the template at once, and shows why a bad part fails', async ({
  node,
  page,
  review,
}) => {
  test.slow() // This journey sets up and audits every kind of check.
  await node.addUser('root', '--role=admin')
  await open(review, node, 'root', 'products/lid')
  const kit = async (fault: Parameters<typeof drawKit>[0]) => {
    const file = node.path(`kit${Object.values(fault)}.png`)
    writeFileSync(file, await page.evaluate(drawKit, fault), 'base64')
    return file
  }
  const add = async (card: RegExp, box: number[]) => {
    await addCheck(review, card, [600, 400], box)
    await expectVerdict(page, 'PASS')
    await expectNoScrolling(page)
  }
  const reject = async (fault: Parameters<typeof drawKit>[0]) => {
    await tryFiles(page, await kit(fault))
    await expectVerdict(page, 'FAIL')
  }
  const aroundDisc = [50, 70, 190, 210]

  await test.step('a template of another size', async () => {
    await replaceTemplate(review, await kit({}))
    await expect(panel(page)).toContainText('must now have 600 × 400 px')
    const text = await openYaml(review)
    await expect(text).toContainText(/size: \[600, 400\].*box: \[250, 250, 350, 283\]/s)
    await text.fill('name: lid\nreference: {folder: lid-template}\nbudget: 1m\n')
    await review.button('Checks').click()
    await expect(panel(page)).toContainText('What do you want to check?')
    await auditConsole(review, 'product-cards', { quick: true })
  })

  await test.step('count', async () => {
    await add(/^Count by contrast/, aroundDisc)
    const largest = await field(page, 'Largest object').inputValue()
    const smallest = Number(await field(page, 'Smallest object').inputValue())
    const { x, y } = (await page.locator('[data-limit="smallest_area min"]').boundingBox())!
    await review.drag({ x: x + 16, y: y + 18 }, { x: x + 4, y: y + 18 })
    expect(Number(await field(page, 'Smallest object').inputValue())).toBeLessThan(smallest)
    await expect(field(page, 'Largest object')).toHaveValue(largest)
    await reject({ radius: 33 })
    await expect(marks(page, 'rejected')).toHaveText('Too small')
    await reject({ colour: 'darkgray' })
    await expect(bar(page, 'Count')).toContainText('Count 0')
  })

  await test.step('colour, also beside a failing count', async () => {
    await add(/^Shade/, [105, 125, 135, 155])
    await page.getByLabel('Tone curve').selectOption('linear')
    await expectVerdict(page, 'PASS')
    await reject({ colour: 'darkgray' })
    await expect(bar(page, 'Result of colour')).toContainText('Not judged. The image has no colour')
    await reject({ colour: 'firebrick' })
    await expect(marks(page, 'taught_colour')).toBeVisible()
    await review.screenshot('product-colour')
    await review.button('Take the colour of this image').click()
    await expect(review.button(/^colour/)).toContainText('Pass')
    await review.button('Undo').click()
  })

  await test.step('a diameter, whose true size gives the scale', async () => {
    await add(/^A dimension/, aroundDisc)
    await field(page, 'True size').fill('8')
    await review.button('Use this size').click()
    await expect(bar(page, 'Diameter')).toContainText('Diameter 8 mm')
    await reject({ radius: 41 })
    await expect(bar(page, 'Diameter').getByRole('img')).toHaveAccessibleName(
      'Fail (limits 7.9 to 8.1)',
    )
    await reject({ burr: 9 })
    await expect(marks(page, 'value')).toHaveText(/0\.9\d* mm$/)
    await review.screenshot('editor-en')
  })

  await test.step('values for the PLC', async () => {
    await review.button('General').click()
    await page.getByLabel('PLC value 0').selectOption('Diameter (dimension)')
    await page.getByLabel('PLC value 1').selectOption('Count (count)')
    await expect(panel(page)).toContainText(/This image: [78][.\d]* mm/)
    await page.getByLabel('PLC value 2').scrollIntoViewIfNeeded()
    await auditConsole(review, 'product-plc-values')
    await page.getByLabel('PLC value 0').selectOption('Not used')
    const text = await openYaml(review)
    await text.press('Control+End') // only the lines near the visible ones are rendered
    await expect(text).toContainText(/- none\s*- \{region: count, value: count\}/)
  })

  await test.step('a width, and then a distance', async () => {
    await add(/^A dimension/, [360, 80, 520, 200])
    await expect(bar(page, 'Width')).toContainText(/Width (8|7\.9).* mm/)
    await page.getByLabel('What to measure').selectOption('distance')
    await expect(bar(page, 'Distance')).toContainText(' mm')
    await expectVerdict(page, 'PASS')
    await expectNoScrolling(page)
    await unfold(page)
    await review.button('Box 1').click()
    await canvas(page).press('Shift+ArrowRight')
    await page.getByRole('group', { name: 'Box 2' }).getByLabel('Which edge').selectOption('last')
    await page.getByLabel('Side of a good part').selectOption('behind')
    await expect(bar(page, 'Distance')).toContainText('Distance -')
    expect(await cutOffOptions(page)).toEqual([])
    await auditConsole(review, 'product-distance', { quick: true })
    const text = await openYaml(review)
    await text.press('Control+End') // only the lines near the visible ones are rendered
    await expect(text).toContainText(/box: \[37[789], .*pick: last.*side: behind/s)
    await review.button('Undo').click()
  })

  await test.step('print', async () => {
    await review.button('Add a check').click()
    await chooseCheck(page, /^Print/)
    await review.button('Install the text model').click()
    await review.dialog
      .locator('[type=file]')
      .setInputFiles(`${process.env.ASSAY_TEST_TEXT_MODEL}/inference.onnx`)
    await review.button('Upload and install').click()
    await expect(review.dialog).toBeHidden()
    await add(/^Print/, [50, 305, 250, 352])
    await expect(page.getByLabel('Expected line')).toHaveValue('LOT A4711')
    await panel(page).getByRole('combobox', { name: 'A4711' }).selectOption('The lot')
    await review.button(/^Done/).click()
    await expect(page.getByLabel('Expected line')).toHaveValue('LOT {lot}')
    await expect(marks(page, 'text')).toHaveText([...'LOTA4711'])
    await page.getByLabel('Expected line').fill('LOT H4711')
    await expect(panel(page)).toContainText('H was read as A')
    await auditConsole(review, 'product-text-alike', { quick: true })
    await review.button('Treat H and A as alike').click()
    await expect(panel(page)).toContainText('These characters are not told apart: HA.')
    await expect(bar(page, 'Result of print')).not.toContainText('Wrong or missing print')
    await review.button('Undo').click()
    await page.getByLabel('Expected line').fill('EXP {date}')
    await page.getByLabel('Date format').fill('YYYY')
    await expect(bar(page, 'Result of print')).toContainText(/EXP 20\d\d.*Wrong or missing print/s)
    await expectNoScrolling(page)
    await auditConsole(review, 'product-text', { quick: true })
    await page.getByLabel('Date format').fill('YYYY MMM')
    await panel(page).getByText('Advanced settings').click()
    await page.getByLabel('Month names').selectOption({ index: 1 })
    await expect(bar(page, 'Result of print')).toContainText(
      /EXP 20\d\d [A-Z]{2}(?![A-Z]{2}|[A-Z]\b)/,
    )
    await page.getByLabel('Date counts from').selectOption('The lot’s expiry')
    await expect(bar(page, 'Result of print')).toContainText('EXP {date}')
    await expect(panel(page)).toContainText('A PLC’s selection of a product states no expiry.')
  })
})

test('shapes follow mouse, keyboard and fingers, and no edit is lost', async ({
  node,
  page,
  review,
}) => {
  await open(review, node, 'eva', 'products/lid')
  const plate = await onScreen(page, 240, 320)
  await page.mouse.click(plate.x, plate.y)
  await unfold(page)
  await review.drag(plate, await onScreen(page, 260, 330))
  await expectBox(page, [220, 310, 300, 350])
  await review.drag(await onScreen(page, 300, 350), await onScreen(page, 320, 380))
  await expectBox(page, [220, 310, 320, 380])
  for (const key of ['Shift+ArrowLeft', 'Control+Shift+ArrowUp']) await canvas(page).press(key)
  await expectBox(page, [210, 310, 310, 370])

  await test.step('zoom', async () => {
    const width = async () => (await page.locator('.shape .body').boundingBox())!.width
    const whole = await width()
    await canvas(page).press('+')
    await expect.poll(width).toBeGreaterThan(1.4 * whole)
    await canvas(page).press('0')
    await expect.poll(width).toBeLessThan(1.1 * whole)

    const { x, y } = await onScreen(page, 240, 120)
    const browser = await page.context().newCDPSession(page)
    const fingers = (gap: number) => [x - gap, x + gap].map((at, id) => ({ x: at, y, id }))
    await browser.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: fingers(30) })
    await browser.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: fingers(90) })
    await browser.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] })
    await expect.poll(width).toBeGreaterThan(2 * whole)
    await review.button('Show the whole image (0)').click()
  })

  await test.step('locate', async () => {
    await panel(page).getByRole('button', { name: 'Template', exact: true }).click()
    await review.button('Draw a pattern').click()
    await page.keyboard.press('Enter')
    await expect(review.button(/^Parts of an exact shape/)).toHaveAttribute('aria-pressed', 'true')
    // The pattern shows only the round bore. The node notices when it loads the recipe.
    await expect(page.locator('.panel-foot')).toContainText('symmetry')
    await page.setViewportSize({ width: 820, height: 1100 })
    await auditConsole(review, 'product-locator')
    await review.button('Undo').click()
  })

  await test.step('reload, and merge a revision by somebody else', async () => {
    const asked = page.waitForEvent('dialog').then((question) => question.accept())
    await page.reload()
    await asked
    await expect(review.button('Discard')).toBeEnabled()
    appendFileSync(node.path('recipes/lid.yaml'), 'max_defects: 7\n')
    await review.button('Apply my edits to the active version').click()
    await expect(await openYaml(review)).toContainText(
      /box: \[2\d\d, 3\d\d, 3\d\d, 3[67]\d\]\} +# its print differs.*max_defects: 7/,
    )
  })
})

test('a viewer reads every tab, and is offered nothing that would be refused', async ({
  node,
  page,
  review,
}) => {
  await open(review, node, 'vera', 'products/lid')
  const refused: string[] = []
  page.on('response', (response) => response.status() === 403 && refused.push(response.url()))
  await review.button(/^plate/).click()
  await unfold(page)
  await expect(page.getByLabel('Name of the check')).toBeDisabled()
  await expect(page.getByRole('button', { name: /Save|Teach|Delete|^Add/ })).toHaveCount(0)
  await expect(page.getByRole('link', { name: 'New product' })).toHaveCount(0)
  await auditConsole(review, 'product-viewer')

  await review.button('General').click()
  await expect(page.getByLabel('Budget, ms')).toHaveValue('2000')
  await expect(await openYaml(review)).toHaveAttribute('aria-readonly', 'true')
  await openTab(page, 'Images')
  await expect(page.getByText('Only an engineer with access to all lines may save')).toBeVisible()
  await expect(review.section('Test result')).toContainText('nothing to test yet')
  await expect(page.getByRole('button', { name: /Teach|Collect|^Add/ })).toHaveCount(0)
  await expect(page.getByRole('main').getByRole('alert')).toHaveCount(0)
  expect(refused).toEqual([])
})

test('the Back button leaves no dialog that blocks the page', async ({ node, page, review }) => {
  const modals = page.locator('dialog:modal')
  const goBackAndForward = async (open: number) => {
    await expect(modals).toHaveCount(open)
    await page.goBack()
    await review.button('New station').click()
    await review.button('Cancel').click()
    await expect(modals).toHaveCount(0)
    await page.goForward()
    await expect(modals).toHaveCount(open)
    await modals.last().getByRole('button', { name: 'Cancel' }).click()
    await expect(modals).toHaveCount(open - 1)
  }
  await open(review, node, 'eva', 'products/cover')
  await review.navigate('stations')
  await expect(review.button('New station')).toBeVisible()
  await review.navigate('products/cover')
  await replaceTemplate(review, goodCovers(node)[0])

  await test.step('a form', async () => {
    await review.button('Save').click()
    await goBackAndForward(1)
  })
  await test.step('a plain dialog', async () => {
    await addCheck(review, /^Presence/, size, [176, 176, 304, 304])
    await review.button(/^Teach it from/).click()
    await review.button('Teach').click()
    await goBackAndForward(1)
  })
  await test.step('a dialog within a dialog', async () => {
    await review.button('Teach').click()
    await review.dialog.getByRole('button', { name: 'From a camera' }).last().click()
    await goBackAndForward(2)
  })
})
