// One washer is inspected three times: too dark, too large, and good after its repair.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { auditConsole, axeViolations } from './support/audit.ts'
import { drawCircles } from './support/circles.ts'
import { expect, test } from './support/fixtures.ts'
import { notJudged } from './support/node.ts'

const recipe = `name: washer
image: {size: [320, 240], min_mean: 80}
px_per_mm: 10
keep: {pass: none}
regions: [{name: rim, tool: outer, box: [60, 20, 260, 220]}]
tools:
  outer:
    gauge: {measure: diameter, object: dark, unit: mm, nominal: 16, tolerance: 0.2, max_deviation: 0.2,
            caliper: {pick: strongest}, grey_outside: [0, 255], two_point_px: none}
budget: 1m
`

test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    async prepare(node) {
      mkdirSync(node.path('recipes'), { recursive: true })
      writeFileSync(node.path('recipes/washer.yaml'), recipe)
    },
  },
})

test('a part says why it did not pass, and its report has every run', async ({
  node,
  page,
  review,
}) => {
  await node.waitUntilReady()
  const inspect = async (name: string, circles: number[][], serial = 'W1') => {
    mkdirSync(node.path(name))
    const file = node.path(name, `${serial}.png`)
    writeFileSync(file, await page.evaluate(drawCircles, circles), 'base64')
    const isJudged = name !== 'dark'
    await node.stream([file], { recipe: 'washer', run: name }, isJudged ? 0 : notJudged)
    return (await node.result(serial)).id
  }
  const run = (n: number) => page.getByRole('region', { name: `Run ${n} at` })
  const answer = page.getByRole('region', { name: 'May this part pass now?' })

  await review.open(node, { hash: `results?id=${await inspect('empty', [], 'W0')}` })
  await expect(review.details).toContainText(/W0.*Edge not found/)
  await review.navigate(`results?id=${await inspect('dark', [[16, 12, 99]])}`)
  await expect(review.details).toContainText(/W1The image is too dark: brightness 34, limit 80/)
  await expect(page.getByText('No defect was found')).toHaveCount(0)
  await auditConsole(review, 'report-dark', { quick: true })

  const id = await inspect('large', [[16, 12, 17]])
  await node.post(`v1/results/${id}/dispositions`, {
    operator: 'Anna',
    dispositions: [{ id: 'd1', kind: 'DISPOSITION_KIND_REAL', defectId: 1, comment: 'measured' }],
  })
  await node.waitForImages()
  await page.getByRole('link', { name: 'Part report' }).click()
  await expect(answer).toContainText('May not pass An operator judged the part bad.')
  await expect(run(1)).toContainText('The image is too dark')
  await expect(run(2)).toContainText(/washer, version 1.*rim: Diameter 1[67][.\d]* mm, limit 16\.2/)
  await expect(run(2)).toContainText(/limits 15\.8 to 16\.2.*Defect 1 · measuredAnna/)
  await expect(run(2).locator('.report-image rect')).toHaveCount(1)
  const link = run(2).getByRole('link', { name: 'Download the image' })
  const [download] = await Promise.all([page.waitForEvent('download'), link.click()])
  // The frame was sent as raw pixels, so it is saved as a PNG. The header has the width and height.
  const saved = readFileSync(await download.path())
  const header = [saved.toString('latin1', 1, 4), saved.readUInt32BE(16), saved.readUInt32BE(20)]
  expect(header).toEqual(['PNG', 320, 240])
  expect(download.url()).toContain(id)

  await node.post('v1/repairs', { serial: 'W1', by: 'Li', code: 'TURNED' })
  await inspect('good', [[16, 12, 16]])
  await page.reload()
  await expect(answer).toContainText('May pass')
  await expect(run(3)).toContainText('The image was not kept')
  await expect(page.getByRole('region', { name: 'Repairs' })).toContainText('LiTURNED')
  await auditConsole(review, 'report', { quick: true, findFaults: axeViolations })
  await page.emulateMedia({ media: 'print' })
  await expect(link).toBeHidden()
  await expect(page.getByRole('banner')).toBeHidden()
  await review.screenshot('report-print')

  await page.route('**/v1/interlock?*', (route) => route.abort())
  await page.reload()
  await expect(answer).toContainText('The node does not answer')
})
