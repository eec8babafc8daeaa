// A gauge of version 0.4 stops its product, until a person has measured its master again.
import { mkdirSync, writeFileSync } from 'node:fs'
import { drawCircles } from './support/circles.ts'
import { bar, expectVerdict, field, panel, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { notJudged } from './support/node.ts'

const recipe = `name: washer
image: {size: [320, 240]}
px_per_mm: 10
regions: [{name: rim, tool: outer, box: [60, 20, 260, 220]}]
tools:
  outer:
    gauge: {measure: diameter, object: dark, unit: mm, nominal: 16, tolerance: 0.2, max_deviation: 0.2,
            masters: [{size: 16, reading: 158.5}]}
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

test('the converted draft of a gauge asks for its master', async ({ node, page, review }) => {
  const master = node.path('master.png')
  writeFileSync(master, await page.evaluate(drawCircles, [[16, 12, 15.9]]), 'base64')
  await node.waitUntilReady()
  await node.stream([master], { recipe: 'washer' }, notJudged)
  await expect.poll(() => node.cli(['drafts'])).toContain('washer')

  await review.open(node, { hash: 'products/washer' })
  await expect(panel(page)).toContainText('This check comes from an earlier version')
  await review.screenshot('converted-stopped')
  await page.getByRole('link', { name: 'Open it here' }).click()
  await expect(panel(page)).toContainText('Show the master of 16 mm')
  await tryFiles(page, master)
  await expectVerdict(page, 'UNDETERMINED')
  await review.screenshot('converted-draft')
  await field(page, 'True size').fill('16')
  await review.button('Use this size').click()
  await expect(bar(page, 'Diameter')).toContainText('Diameter 16 mm')
  await expectVerdict(page, 'PASS')
})
