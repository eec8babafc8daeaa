// An engineer edits a product on its page, and a viewer reads it.
import { appendFileSync, cpSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'
import { Program } from './support/program.ts'
import type { ReviewPage } from './support/review-page.ts'
import { filesIn } from './support/teaching.ts'

/** Of a rendered cover, in pixels. */
const side = 480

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
  viewport: { width: 1280, height: 900 },
  nodeSetup: {
    settings: { 'access.require': 'always', 'models.dir': 'my-models' },
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
      for (const file of goodCovers(node)) cpSync(file, node.path('few', file.slice(-7)))
      const teach = [
        'teach',
        '--name=cover',
        '--size=128',
        '--align=none',
        '--recipes=recipes',
        'few',
      ]
      await new Program('assayd', teach, node.dir).output()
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
const reference = (page: Page) => page.getByRole('application', { name: /^Template/ })
const tab = (page: Page, name: string) =>
  page.getByRole('navigation', { name: 'Sections' }).getByRole('link', { name })
const verdict = (page: Page) => page.getByTestId('try-verdict')

async function open(review: ReviewPage, node: AssayNode, user: string, hash: string) {
  await review.open(node, { hash })
  await review.logIn(user)
  await expect(tab(review.page, 'YAML')).toBeVisible()
}

/** Where a pixel of the template is on the screen, while all of it is shown. */
async function onScreen(page: Page, x: number, y: number) {
  await reference(page).scrollIntoViewIfNeeded()
  const pane = (await reference(page).boundingBox())!
  const zoom = (0.96 * Math.min(pane.width, pane.height)) / side
  return {
    x: pane.x + pane.width / 2 + (x - side / 2) * zoom,
    y: pane.y + pane.height / 2 + (y - side / 2) * zoom,
  }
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
  const save = review.button('Save as draft')
  await open(review, node, 'eva', 'products/cover')

  await test.step('draw and teach', async () => {
    await review.button('Replace the template').click()
    await page.getByLabel('Template file').setInputFiles(goodCovers(node)[0])
    await expect(review.dialog).toBeHidden()
    await review.button('Region').click()
    await review.drag(await onScreen(page, 176, 176), await onScreen(page, 304, 304))
    await expectBox(page, [176, 176, 304, 304])
    await page.getByLabel('Region name').fill('bore')
    await page.getByRole('combobox', { name: 'Tool', exact: true }).selectOption('new:presence')
    await expect(page.getByText('Still to teach: presence')).toBeVisible()
    await expect(save).toBeDisabled()

    await review.button('Teach').click()
    await page.getByLabel('Images of good parts').setInputFiles(goodCovers(node))
    await review.dialog.getByRole('button', { name: 'From a camera' }).last().click()
    await review.dialog.getByRole('button', { name: 'cover-303' }).click()
    await page.locator('.frame-picker .button-primary').click()
    await expect(page.getByText('9 of 9 chosen')).toBeVisible()
    await review.dialog.getByRole('button', { name: 'Teach' }).click()
    await review.button('Accept the guess').click()
    await expect(page.getByText(/Taught from [789] crops/)).toBeVisible()
    await expect(review.dialog).toContainText(
      /Found 1 of 1 bad parts.*had already called 1.*Boxes: 1/,
    )
    await auditConsole(review, 'teach-tool', { quick: true })
    await review.button('Done').click()
    await expect(save).toBeEnabled()
    await expect(page.getByText('Teach again: ')).toHaveCount(0)
  })

  await test.step('try', async () => {
    await review.button('From a camera').click()
    await review.dialog.getByRole('button', { name: 'cover-303' }).click()
    await expect(verdict(page)).toHaveAttribute('data-verdict', 'FAIL')
    await expect(page.getByRole('row', { name: /^bore presence/ })).toContainText('Missing')
    await expect(page.getByRole('row', { name: /^whole surface/ })).toContainText('Review')
    await tab(page, 'YAML').scrollIntoViewIfNeeded()
    await auditConsole(review, 'product')

    await page.getByLabel('Test image', { exact: true }).setInputFiles(goodCovers(node)[0])
    await expect(verdict(page)).toHaveAttribute('data-verdict', 'PASS')
    await tab(page, 'Budget and limits').click()
    await page.getByLabel('Highest brightness').fill('255')
    await page.getByLabel('Lowest brightness').fill('250')
    await expect(verdict(page)).toHaveAttribute('data-verdict', 'UNDETERMINED')
    await auditConsole(review, 'product-limits')
    await review.button('Undo').click()
    await expect(page.getByLabel('Lowest brightness')).not.toHaveValue('250')
    await expect(verdict(page)).toHaveAttribute('data-verdict', 'PASS')
    await page.getByLabel('Budget, ms').fill('900')
  })

  await test.step('edit the text', async () => {
    await tab(page, 'YAML').click()
    const text = page.getByRole('textbox', { name: 'Recipe as YAML' })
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
    await expect(verdict(page)).toHaveAttribute('data-verdict', 'PASS')
  })

  await test.step('save', async () => {
    expect(await node.resultsFromCli(), 'trying records nothing').toHaveLength(1)
    await save.click()
    await review.dialog.getByLabel('Reason').fill('check the bore')
    await review.button('Save and review').click()
    await expect(page).toHaveURL(/#versions\/cover\?draft=[0-9a-f]{12}$/)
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
  await review.button(/^plate/).click()
  await page.getByRole('combobox', { name: 'Tool', exact: true }).selectOption('new:brightness')
  await page.getByLabel('Highest brightness').fill('')
  await page.getByLabel('Lowest brightness').fill('250')
  await page.getByLabel('Test image', { exact: true }).setInputFiles(goodCovers(node)[0])
  const measured = /\d+(\.\d)? \(minimum 250\)/
  await expect(page.getByRole('row', { name: /^plate brightness/ })).toContainText(measured)
  await expect(verdict(page)).toHaveAttribute('data-verdict', 'FAIL')

  await review.button('Save as draft').click()
  await review.dialog.getByLabel('Reason').fill('check the plate')
  await review.button('Save and review').click()
  await expect(page).toHaveURL(/draft=[0-9a-f]{12}$/)
  await node.cli(['recipes', 'release', page.url().slice(-12), '--reason=tried'])
  await node.stream([goodCovers(node)[0]], { line: 'L2', station: 'lids', recipe: 'lid' })
  const [{ id }] = await node.resultsFromCli('--line=L2')
  await page.goto(`${node.url}#results?id=${id}`)
  await expect(
    page.getByRole('heading', { name: 'Brightness below the limit (plate)' }),
  ).toBeVisible()
  await expect(page.getByRole('strong').filter({ hasText: measured })).toBeVisible()
  await expect(page.getByRole('img', { name: /^Score/ })).toHaveCount(0)
})

test('a gauge is set from a master, a colour from a good part, and objects are counted', async ({
  node,
  page,
  review,
}) => {
  await open(review, node, 'eva', 'products/lid')
  const tryDisc = async (radius: number, colour: string) => {
    const url = await page.evaluate(
      (disc) => {
        const canvas = document.createElement('canvas')
        canvas.width = canvas.height = disc.side
        const pen = canvas.getContext('2d')!
        pen.fillStyle = 'gainsboro'
        pen.fillRect(0, 0, disc.side, disc.side)
        pen.fillStyle = disc.colour
        pen.arc(240, 320, disc.radius, 0, 2 * Math.PI)
        pen.fill()
        return canvas.toDataURL('image/jpeg', 1)
      },
      { radius, colour, side },
    )
    const file = node.path(`${colour}-${radius}.jpg`)
    writeFileSync(file, url.split(',')[1], 'base64')
    await page.getByLabel('Test image', { exact: true }).setInputFiles(file)
  }
  const tool = page.getByRole('combobox', { name: 'Tool', exact: true })
  const row = page.getByRole('row', { name: /^plate / })
  await tab(page, 'Budget and limits').click()
  await page.getByLabel('Budget, ms').fill('30000')
  await page.getByLabel(/per m/).fill('10')
  await tab(page, 'Regions').click()
  await review.button(/^plate/).click()

  await tool.selectOption('new:diameter')
  await page.getByRole('combobox', { name: 'Unit', exact: true }).selectOption('mm')
  await page.getByLabel('Nominal').fill('2.5')
  await page.getByLabel('Tolerance').fill('0.05')
  await tryDisc(12, 'navy')
  await expect(row).toContainText('below the limit')
  await page.getByLabel('True size').fill('2.5')
  await review.button('Add as master').click()
  await expect(row).toContainText('diameter 2.5 mm (limits 2.45 to 2.55)')
  await auditConsole(review, 'product-gauge')
  await tryDisc(13, 'navy')
  await expect(row).toContainText('above the limit')

  await tool.selectOption('new:distance')
  await review.button(/^Box 1/).click()
  await reference(page).press('ArrowRight')
  await page.getByLabel('Box 2: Shape').selectOption('circle')
  await page.getByLabel('Box 2: Which edge').selectOption('inner')
  await page.getByLabel('Side of a good part').selectOption('behind')
  await auditConsole(review, 'product-distance', { quick: true })
  await tab(page, 'YAML').click()
  await expect(page.locator('.cm-content')).toContainText('[205, 310, 237, 330]')
  await expect(page.locator('.cm-content')).toContainText(/edge: inner.*side: behind/s)
  await tab(page, 'Regions').click()
  await review.button(/^plate/).click()

  await tool.selectOption('new:text')
  await page.getByLabel('Folder of the text model').fill(node.path('no-model'))
  await expect(page.getByText(/no text model in .*no-model.*huggingface/)).toBeVisible()
  await page.getByLabel('Folder of the text model').fill(process.env.ASSAY_TEST_TEXT_MODEL!)
  await page.getByLabel('Expected line').fill('EXP {date}')
  await page.getByLabel('Date format').fill('YYYY')
  await expect(row).toContainText(/expected EXP 20\d\d.*Wrong or missing print/s)
  await auditConsole(review, 'product-text', { quick: true })

  await tool.selectOption('new:count')
  await page.getByLabel('Diameter if round').fill('26')
  await expect(row).toContainText('count 1 ')
  // The test image shows the disc, but the grey levels come only from a template that does.
  await expect(page.getByText('once the template passes this tool')).toBeVisible()
  await expect(page.getByText('an empty pocket can be counted')).toBeVisible()
  await review.button('Replace the template').click()
  await page.getByLabel('Template file').setInputFiles(node.path('navy-13.jpg'))
  await expect(page.getByLabel('Brightest grey level')).toHaveValue(/^2\d$/)
  await page.getByLabel('Brightest grey level').fill('40')
  await expect(review.button('Take the grey levels of the template')).toBeEnabled()
  await tryDisc(13, 'darkgray')
  await expect(row).toContainText('0 (limits 1 to 1)')
  await review.screenshot('product-count')
  await tryDisc(13, 'navy')

  await tool.selectOption('new:colour')
  await expect(row).toContainText('above the limit')
  await expect(review.button('Take the colour of the test image')).toBeDisabled()
  await page.getByLabel('Tone curve').selectOption('linear')
  await review.screenshot('product-colour')
  await review.button('Take the colour of the test image').click()
  await expect(row).toContainText('Pass')
  await tryDisc(19, 'firebrick')
  await expect(row).toContainText('above the limit')
})

test('shapes follow mouse, keyboard and fingers, and no edit is lost', async ({
  node,
  page,
  review,
}) => {
  await open(review, node, 'eva', 'products/lid')
  const plate = await onScreen(page, 240, 320)
  await page.mouse.click(plate.x, plate.y)
  await review.drag(plate, await onScreen(page, 260, 330))
  await expectBox(page, [220, 310, 300, 350])
  await review.drag(await onScreen(page, 300, 350), await onScreen(page, 320, 380))
  await expectBox(page, [220, 310, 320, 380])
  for (const key of ['Shift+ArrowLeft', 'Control+Shift+ArrowUp']) await reference(page).press(key)
  await expectBox(page, [210, 310, 310, 370])

  await test.step('zoom', async () => {
    const width = async () => (await page.locator('.shape .body').boundingBox())!.width
    const whole = await width()
    await reference(page).press('+')
    await expect.poll(width).toBeGreaterThan(1.4 * whole)
    await reference(page).press('0')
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
    await review.button('Locator pattern').click()
    await page.keyboard.press('Enter')
    await expect(page.getByLabel('Position of the part')).toHaveValue('rigid')
    // The pattern shows only the round bore. The node notices when it loads the recipe.
    await expect(page.locator('.save-bar')).toContainText('symmetry')
    await page.setViewportSize({ width: 820, height: 1100 })
    await auditConsole(review, 'product-locator')
    await review.button('Undo').click()
  })

  await test.step('reload, and merge a revision by somebody else', async () => {
    const asked = page.waitForEvent('dialog').then((question) => question.accept())
    await page.reload()
    await asked
    await expect(page.getByText('Unsaved edits')).toBeVisible()
    appendFileSync(node.path('recipes/lid.yaml'), 'max_defects: 7\n')
    await review.button(/^Apply my edits to revision/).click()
    await tab(page, 'YAML').click()
    await expect(page.getByRole('textbox', { name: 'Recipe as YAML' })).toContainText(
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
  await expect(reference(page)).toBeVisible()
  await expect(page.getByLabel('Region name')).toBeDisabled()
  await expect(page.getByRole('button', { name: /Save|Teach|Delete|^Region$/ })).toHaveCount(0)
  await expect(page.getByRole('link', { name: 'New product' })).toHaveCount(0)
  await auditConsole(review, 'product-viewer')

  await tab(page, 'Budget and limits').click()
  await expect(page.getByLabel('Budget, ms')).toHaveValue('2000')
  await tab(page, 'YAML').click()
  await expect(page.getByRole('textbox')).toHaveAttribute('aria-readonly', 'true')
  await tab(page, 'Thresholds').click()
  await expect(page.getByText('Only an engineer with access to all lines may save.')).toBeVisible()
  await tab(page, 'Learning').click()
  await expect(review.section('Latest verdicts')).toContainText('No frame has arrived')
  await expect(page.getByRole('main').getByRole('alert')).toHaveCount(0)
  expect(refused).toEqual([])
})
