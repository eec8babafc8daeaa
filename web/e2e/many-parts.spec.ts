// Limits come from many parts, a fault has the plant's name, and a blister is checked pocket by pocket.
import { writeFileSync } from 'node:fs'
import { calledDefects, Kind } from './support/api.ts'
import { audit } from './support/audit.ts'
import { expectVerdict, field, panel, placeOf, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, openTab, saveAndRelease } from './support/journey.ts'
import { unbrokenShift } from './support/shift.ts'

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '', ...unbrokenShift } },
})

/** Runs in the page. Draws a plate on a belt whose ribs run along its edges, and returns the PNG in base64. */
function drawPlate({ shift = 0, width = 200 }): string {
  const image = Object.assign(document.createElement('canvas'), { width: 400, height: 300 })
  const pen = image.getContext('2d')!
  pen.fillStyle = '#1e1e1e'
  pen.fillRect(0, 0, 400, 300)
  pen.fillStyle = '#5a5a5a'
  for (let x = 3.5 - shift; x < 400; x += 14) pen.fillRect(x, 0, 7, 300)
  pen.fillStyle = '#c8c8c8'
  pen.fillRect(100, 0, width, 300)
  pen.filter = 'blur(0.8px)'
  pen.drawImage(image, 0, 0)
  return image.toDataURL().split(',')[1]
}

test('seven plates give a gauge its limits, and its fault has a name', async ({
  node,
  page,
  review,
}) => {
  const plate = async (name: string, shift: number, width?: number) => {
    const path = node.path(`${name}.png`)
    writeFileSync(path, await page.evaluate(drawPlate, { shift, width }), 'base64')
    return path
  }
  const good = await Promise.all([0, 1, 2, 3, 4, 5, 6].map((n) => plate(`good-${n}`, 2 * n)))
  const wide = await plate('wide', 0, 207)
  const label = async (files: string[], as: string) => {
    await tryFiles(page, files)
    await review.button(`Label as ${as}`).click()
  }
  const { dialog } = review
  const faultQuestion = page.getByLabel('What does your plant call this fault?')

  await test.step('an outlier is left out, and including it shows the escape', async () => {
    await page.goto(node.url)
    await beginProduct(page, 'plate', good[0], /^A dimension/)
    await expectVerdict(page, 'PASS')
    await expect(faultQuestion).toBeHidden()
    await field(page, 'Edge deviation').fill('5')
    await label(good.slice(0, 4), 'good')
    await review.button('Set limits').click()
    await expect(dialog).toContainText('at least 5 good images, and the product has 4')
    await review.button('Cancel').click()

    await label([...good.slice(4), await plate('mislabelled', 0, 228)], 'good')
    await label([wide], 'bad')
    await review.button('Set limits').click()
    await expect(dialog).toContainText(
      /Missed \d → 0 of 1, false calls \d → 1 of 8.*from 7 good images.*grey levels outside/,
    )
    await expect(dialog.getByRole('list', { name: 'Left out' })).toContainText('mislabelled.png')
    await audit(review, 'editor-limits')
    await dialog.getByRole('checkbox').check()
    await expect(dialog.getByRole('group', { name: 'would pass: 1 of 1' })).toContainText(
      'wide.png',
    )
    await dialog.getByRole('checkbox').uncheck()
    await review.button('Use these limits').click()
    await expect(review.button(/^good-\d.png:.* Pass$/)).toHaveCount(7)
    await expect(field(page, 'Edge deviation')).toHaveValue('5')
  })

  await test.step('a value on the bar opens its image', async () => {
    await review.button(/^good-0/).click()
    await expectVerdict(page, 'PASS')
    await expect(page.locator('[data-values=width] .good')).toHaveCount(8)
    await page.locator('[data-values=width] .bad').click()
    await expect(review.button('wide.png: Bad · Fail')).toHaveAttribute('aria-current', 'true')
    await faultQuestion.pressSequentially('Plate too wide')
    await expect(panel(page)).toContainText('Plate too wide')
    await review.screenshot('editor-values')
    // Without an origin, the first camera may use the gauge, as if it had taken these images.
    await review.button('General').click()
    await page.getByLabel('Budget, ms').fill('60000')
    await review.button('Product as YAML').click()
    const text = page.getByRole('textbox', { name: 'Product as YAML' })
    await text.fill((await text.innerText()).replace(', origin: file', ''))
    await saveAndRelease(page)
  })

  await test.step('the screens and the reports show the name', async () => {
    await node.stream([wide], {
      line: 'L1',
      station: 'S',
      camera: 'top',
      recipe: 'plate',
      lot: 'A',
    })
    const [{ id }] = await node.results()
    for (const view of [`results?id=${id}`, 'run/L1/S', `part?id=${id}`, 'line?line=L1&lot=A']) {
      await review.navigate(view)
      await expect(page.getByText('Plate too wide').filter({ visible: true }).first()).toBeVisible()
    }
    await review.navigate('line')
    await expect(review.section('Why parts were lost')).toContainText('Plate too wide')
  })

  await test.step('a cleared call is left out, and the camera that needs a known part is named', async () => {
    await node.stream([await plate('cleared', 0, 203)], {
      line: 'L1',
      station: 'S',
      camera: 'top',
      recipe: 'plate',
    })
    const [result] = await node.results()
    await node.post(`v1/results/${result.id}/dispositions`, {
      operator: 'Li',
      dispositions: calledDefects(result).map(({ id }) => ({
        id: `d${id}`,
        kind: Kind.falseCall,
        defectId: id,
      })),
    })
    await review.navigate('products/plate')
    await openTab(page, 'Editor')
    await expect(review.button(/^cleared/)).toBeVisible()
    await review.button('Set limits').click()
    await expect(dialog).toContainText(
      /operator cleared.*no part passes at L1\/S\/top.*from 7 good images/,
    )
  })
})

/** Runs in the page. Draws a pack with four pockets, and returns the PNG in base64. */
function drawPack({ degrees = 0, tablets = 4 }): string {
  const image = Object.assign(document.createElement('canvas'), { width: 480, height: 360 })
  const pen = image.getContext('2d')!
  pen.fillRect(0, 0, 480, 360)
  pen.setTransform(new DOMMatrix().translate(240, 180).rotate(degrees))
  pen.fillStyle = '#646464'
  pen.fill(new Path2D('M-90,-90H130V0L80,90H-90z'))
  pen.fillStyle = '#e1e1e1'
  for (let i = 0; i < tablets; i++) {
    pen.beginPath()
    pen.arc(i % 2 ? 35 : -35, i < 2 ? -35 : 35, 22, 0, 2 * Math.PI)
    pen.fill()
  }
  return image.toDataURL().split(',')[1]
}

test('the card for counts locates a blister, and repeats one pocket', async ({
  node,
  page,
  review,
}) => {
  const pack = async (name: string, change: Parameters<typeof drawPack>[0]) => {
    writeFileSync(node.path(name), await page.evaluate(drawPack, change), 'base64')
    return node.path(name)
  }
  const drawPocket = async () =>
    review.drag(
      await placeOf(page, [480, 360], 170, 110),
      await placeOf(page, [480, 360], 240, 180),
    )
  await page.goto(node.url)
  await page.getByLabel('Product name').fill('blister')
  await page.getByLabel('Images of good parts').setInputFiles(await pack('full.png', {}))
  await review.button(/^Is everything there/).click()
  await review.button(/^For a blister/).click()
  await page.getByLabel('How each pocket is checked').selectOption('count')
  await review.screenshot('editor-pack')
  await drawPocket()
  await expect(field(page, 'Rows')).toHaveValue('2')
  await tryFiles(page, await pack('turned.png', { degrees: 40 }))
  await expect(review.button('turned.png: Pass')).toBeVisible()
  await tryFiles(page, await pack('short.png', { degrees: -70, tablets: 3 }))
  await expect(page.locator('[data-cell=pocket-r2c2]')).toHaveClass(/verdict-FAIL/)

  await review.button('Delete').click()
  await panel(page).getByRole('button', { name: 'Template' }).click()
  await review.button(/^Parts in a fixed position/).click()
  await review.button('Add a check').click()
  await review.button(/^Is everything there/).click()
  await review.button(/^For a blister/).click()
  await review.button('Cancel').click()
  await panel(page).getByRole('button', { name: 'Template' }).click()
  await expect(review.button(/^Parts in a fixed position/)).toHaveAttribute('aria-pressed', 'true')
  await review.button('Add a check').click()
  await review.button(/^Is everything there/).click()
  await review.button(/^For a blister/).click()
  await drawPocket()
  await expect(page.locator('[data-cell]')).toHaveCount(4)
  await expect(review.button('Teach')).toBeVisible()
})
