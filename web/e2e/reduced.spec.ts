// A passed part whose image was kept reduced.
import { mkdirSync, writeFileSync } from 'node:fs'
import { expect, test } from './support/fixtures.ts'

const recipe = `name: lamp
image: {size: [320, 240]}
regions: [{name: led, tool: lit, box: [100, 60, 220, 180]}]
tools: {lit: {brightness: {min: 50}}}
keep: {reduced: true}
budget: 1m
`

test.use({
  nodeSetup: {
    async prepare(node) {
      mkdirSync(node.path('recipes'), { recursive: true })
      writeFileSync(node.path('recipes/lamp.yaml'), recipe)
    },
  },
})

test('a reduced image is marked, and a replay says what it lacks', async ({ node, review }) => {
  await node.waitUntilReady()
  const file = node.path('lamp.pgm')
  const pixels = Uint8Array.from({ length: 320 * 240 }, (_, i) => 60 + (i % 320) / 2)
  writeFileSync(file, Buffer.concat([Buffer.from('P5 320 240 255\n'), pixels]))
  await node.stream([file], { recipe: 'lamp' })
  await node.waitForImages()
  const [{ id }] = await node.results()
  await review.open(node, { hash: `results?id=${id}` })
  await expect(review.imagePane).toContainText('Reduced image')
  await review.screenshot('reduced-review')
  await review.navigate(`part?id=${id}`)
  await expect(review.page.getByText('This image is reduced')).toBeVisible()

  const recipes = [{ yaml: recipe.replace('220, 180', '260, 180'), base: 1 }]
  await node.post('v1/drafts', { recipes, by: 'Li', reason: 'a wider lamp' })
  await review.navigate('products/lamp/replays')
  await review.button('Run a replay').click()
  await review.dialog.getByText('Recorded images', { exact: true }).click()
  await expect(review.dialog).toContainText('Images that will stay unjudged: 1.')
  await review.screenshot('reduced-replay')
  await review.dialog.getByLabel('Judged by').selectOption('')
  await expect(review.dialog).toContainText('Reduced images: 1.')
})
