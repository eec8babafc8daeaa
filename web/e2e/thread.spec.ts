// A thread with unequal limits is set up in the editor, without any YAML.
import { writeFileSync } from 'node:fs'
import { auditEditor, bar, expectVerdict, field, panel, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct } from './support/journey.ts'

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '' } },
})

/** Runs in the page. Draws a pin that is 120 px wide, with grooves of a depth at a pitch of 20 px. Returns a PNG in base64. */
function drawPin(depth: number): string {
  const canvas = Object.assign(document.createElement('canvas'), { width: 320, height: 240 })
  const pen = canvas.getContext('2d')!
  pen.fillStyle = '#e0e0e0'
  pen.fillRect(0, 0, 320, 240)
  pen.fillStyle = '#202020'
  for (let y = 0; y < 240; y++) {
    const groove = (depth * (1 + Math.sin((y * Math.PI) / 10))) / 2
    pen.fillRect(100 + groove, y, 120 - depth, 1)
  }
  return canvas.toDataURL().split(',')[1]
}

test('a proposed thread check fails a blank', async ({ node, page, review }) => {
  const [good, blank] = [node.path('good.png'), node.path('blank.png')]
  writeFileSync(good, await page.evaluate(drawPin, 12), 'base64')
  writeFileSync(blank, await page.evaluate(drawPin, 0), 'base64')
  await page.goto(node.url)
  await beginProduct(page, 'screw', good, /^A dimension/)
  await expect(page.getByLabel('What to measure')).toHaveValue('thread')
  await field(page, 'Scale').fill('20')
  await field(page, 'Scale').press('Enter')
  await expect(field(page, 'Pitch, mm')).toHaveValue('1')
  await expectVerdict(page, 'PASS')
  await auditEditor(review, 'editor-thread')

  await panel(page).getByText('Advanced settings').click()
  await page.getByLabel('Form of the limits').selectOption('separate')
  await field(page, 'Lower limit').fill('5.8')
  await field(page, 'Upper limit').fill('')
  await expect(bar(page, 'Largest width').getByRole('img')).toHaveAccessibleName(/^Pass.*5\.8\)$/)
  await field(page, 'Least number of edges').fill('4')
  await expectVerdict(page, 'REVIEW')
  await review.button('Take the edges from the template').click()
  await expectVerdict(page, 'PASS')
  await expect(field(page, 'Lower limit')).toHaveValue('5.8')
  await review.screenshot('editor-gauge-advanced')

  await tryFiles(page, blank)
  await expectVerdict(page, 'FAIL')
  await expect(bar(page, 'Highest root').getByRole('img')).toHaveAccessibleName(/^Fail/)
})
