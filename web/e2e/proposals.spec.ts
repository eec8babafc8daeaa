// A proposal takes the strict reading, asks what it cannot know, and survives switching on the locator.
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { auditEditor, expectVerdict, marks, panel, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, runFolder, saveAndRelease } from './support/journey.ts'
import { unbrokenShift } from './support/shift.ts'

test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '', ...unbrokenShift }, cameras: true },
})

/** Runs in the page. Draws tablets in shining pockets, and returns the PNG in base64. */
function drawBlister({ pockets = 5, last = '#e1e1e1', shift = 0 }): string {
  const image = Object.assign(document.createElement('canvas'), { width: 480, height: 360 })
  const pen = image.getContext('2d')!
  pen.fillStyle = '#464646'
  pen.fillRect(0, 0, image.width, image.height)
  const places = [
    [150, 130],
    [235, 100],
    [330, 150],
    [160, 230],
    [243, 184],
  ]
  for (const [i, [x, y]] of places.slice(-pockets).entries()) {
    for (const radius of [36, 26]) {
      const tablet = i === pockets - 1 ? last : '#e1e1e1'
      pen.fillStyle = radius === 36 ? '#aaaaaa' : tablet
      pen.beginPath()
      pen.arc(x + shift, y, radius, 0, 2 * Math.PI)
      pen.fill()
    }
  }
  return image.toDataURL().split(',')[1]
}

test('a count asks what a tablet is, and shrinks to the part', async ({ node, page, review }) => {
  const blister = async (name: string, change: Parameters<typeof drawBlister>[0]) => {
    writeFileSync(node.path(name), await page.evaluate(drawBlister, change), 'base64')
    return node.path(name)
  }
  await Journey.start(page, node.url)
  await beginProduct(page, 'blister', await blister('full.png', {}), /^Count by contrast/)
  await expectVerdict(page, 'PASS')
  await expect(review.button('Only the inner area')).toHaveAttribute('aria-pressed', 'true')
  await expect(page.getByText(/does not verify.*Try a bad part/)).toBeVisible()
  await auditEditor(review, 'editor-question')

  await tryFiles(page, await blister('empty.png', { last: '#aaaaaa' }))
  await expectVerdict(page, 'FAIL')
  await review.button('Any shape unlike the background').click()
  await expectVerdict(page, 'PASS')
  await review.button('Undo').click()
  await expect(review.button('Only the inner area')).toHaveAttribute('aria-pressed', 'true')
  await tryFiles(page, await blister('yellow.png', { last: '#f5eb50' }))
  await expect(marks(page, 'rejected')).toHaveText('Another colour')

  await review.button('Add a check').click()
  await review.screenshot('editor-add')
  await review.button('Locate a part that moves or turns').click()
  await review.button(/^Parts of an exact shape/).click()
  await expect(panel(page)).toContainText('shrunk to the part')
  await tryFiles(page, await blister('moved.png', { shift: 30 }))
  await expectVerdict(page, 'PASS')
  await review.screenshot('editor-shrunk')
})

/** Runs in the page. Draws a dark strip with two holes, and returns the PNG in base64. */
function drawStrip(): string {
  const image = Object.assign(document.createElement('canvas'), { width: 480, height: 360 })
  const pen = image.getContext('2d')!
  pen.fillStyle = '#c8c8c8'
  pen.fillRect(0, 0, image.width, image.height)
  pen.fillStyle = '#282828'
  pen.rect(0, 135, image.width, 90)
  for (const x of [198, 282]) pen.roundRect(x - 27, 153, 54, 54, 27)
  pen.fill('evenodd')
  return image.toDataURL().split(',')[1]
}

test('a count asks before it counts holes', async ({ node, page, review }) => {
  writeFileSync(node.path('strip.png'), await page.evaluate(drawStrip), 'base64')
  await Journey.start(page, node.url)
  await beginProduct(page, 'strip', node.path('strip.png'), /^Count by contrast/)
  await expect(review.button('The holes')).toHaveAttribute('aria-pressed', 'false')
  await review.screenshot('editor-only-holes')
  await review.button('The holes').click()
  await expectVerdict(page, 'PASS')
  await expect(marks(page, 'object')).toHaveCount(2)
  await panel(page).getByText('Advanced settings').click()
  await expect(page.getByLabel('Correct uneven light')).toBeChecked()
  await review.screenshot('editor-count-advanced')
})

test('a gauge asks which edge is the part’s, and shrinks to it', async ({ node, page, review }) => {
  const [template, moved] = [node.path('nest.png'), node.path('moved.png')]
  writeFileSync(template, await page.evaluate(drawBlister, { pockets: 1 }), 'base64')
  writeFileSync(moved, await page.evaluate(drawBlister, { pockets: 1, shift: 30 }), 'base64')
  await Journey.start(page, node.url)
  await beginProduct(page, 'nest', template, /^A dimension/)
  await expect(review.button('The inner edge')).toHaveAttribute('aria-pressed', 'true')
  await expectVerdict(page, 'PASS')
  await review.screenshot('editor-nest')

  await panel(page).getByRole('button', { name: 'Template', exact: true }).click()
  await review.button(/^Parts of an exact shape/).click()
  await expect(panel(page)).toContainText('shrunk to the part')
  await page.getByLabel('Symmetry').selectOption('round')
  await tryFiles(page, moved)
  await expect(review.button('moved.png: Pass')).toBeVisible()
})

test('a GS1 code gives the serial that was freed', async ({ node, page, review }) => {
  const code = '../../inference/tools/code/testdata/datamatrix-dmre-gs1.png'
  await Journey.start(page, node.url)
  await beginProduct(page, 'carton', fileURLToPath(new URL(code, import.meta.url)), /^A code/)
  await expectVerdict(page, 'PASS')
  await panel(page).getByRole('combobox', { name: '77' }).selectOption('The serial')
  await review.screenshot('editor-code-question')
  await review.button(/^Done/).click()
  await expect(page.getByLabel('Regular expression')).toHaveValue('21(?P<serial>\\d{2})')
  await expect(page.getByLabel('Use the code as')).toHaveValue('serial')
  await expectVerdict(page, 'PASS')

  await test.step('a folder takes the serial from the code', async () => {
    await saveAndRelease(page)
    await runFolder(page, [fileURLToPath(new URL(code, import.meta.url))])
    expect(await node.results()).toMatchObject([
      { frame: { serial: '77' }, effective: { verdict: 'VERDICT_PASS' } },
    ])
  })

  await test.step('a folder that sends file names offers to stop that', async () => {
    const confirm = async () => {
      await review.dialog.getByLabel('Reason').fill('serials')
      await review.dialog.getByLabel('Reason').press('Enter')
      await expect(review.dialog).toBeHidden()
    }
    await review.navigate('stations/samples/carton')
    const source = page.getByRole('combobox', { name: 'The serial comes from' })
    await source.selectOption('The file’s name')
    await confirm()
    await review.button('Ignore the file names').scrollIntoViewIfNeeded()
    await review.screenshot('folder-serial')
    await review.button('Ignore the file names').click()
    await confirm()
    await expect(source).toHaveValue('true')
  })

  await test.step('a folder has no budget', async () => {
    await review.navigate('line?line=samples&tab=details')
    const station = page.locator('.line-stations')
    await expect(station).toContainText(/99.*\d m?s/)
    await expect(station).not.toContainText('budget')
  })
})
