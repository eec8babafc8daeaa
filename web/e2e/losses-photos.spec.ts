// A product is taught from real photographs with the defaults. Then its camera goes wrong in three ways.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dataDir, fullSize } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { AssayNode, notJudged } from './support/node.ts'
import { filesIn } from './support/teaching.ts'

test.skip(
  !fullSize || !existsSync(dataDir),
  'set INSPECTION_DATA, and run scripts/web.sh e2e losses-photos',
)
test.use({ viewport: { width: 1440, height: 900 } })

const faults = [
  { folder: 'dark', count: 15, filter: 'brightness(0.2)', scale: 1, label: 'Image too dark' },
  { folder: 'blurred', count: 13, filter: 'blur(8px)', scale: 1, label: 'Image blurred' },
  { folder: 'small', count: 12, filter: 'none', scale: 0.5, label: 'Wrong image size' },
]

/** Runs in the page. It applies a CSS filter to a JPEG in base64, and scales it. */
async function degrade({ jpeg, filter, scale }: { jpeg: string; filter: string; scale: number }) {
  const image = Object.assign(new Image(), { src: `data:image/jpeg;base64,${jpeg}` })
  await image.decode()
  const size = { width: image.width * scale, height: image.height * scale }
  const canvas = Object.assign(document.createElement('canvas'), size)
  const pen = canvas.getContext('2d')!
  // A blurred image has a transparent border, through which the unfiltered image shows.
  for (const layer of ['none', filter]) {
    pen.filter = layer
    pen.drawImage(image, 0, 0, size.width, size.height)
  }
  return canvas.toDataURL('image/jpeg').split(',')[1]
}

test('the Line page says why photographs of capsules were lost', async ({ page, review }) => {
  const photos = filesIn(dataDir, 'teach/capsule/train/good')
  const node = new AssayNode({ 'models.dir': 'my-models' })
  try {
    await node.addTaughtFiles('capsule', ['--name=capsule', ...photos.splice(0, 20)])
    for (const { folder, count, filter, scale } of faults) {
      mkdirSync(node.path(folder))
      for (const [n, photo] of photos.splice(0, count).entries()) {
        const jpeg = readFileSync(photo, 'base64')
        const degraded = await page.evaluate(degrade, { jpeg, filter, scale })
        writeFileSync(node.path(folder, `${folder}-${n}.jpg`), degraded, 'base64')
      }
    }
    await node.start()
    await node.waitUntilReady()
    await node.stream(photos.splice(0, 40), { recipe: 'capsule' })
    await review.open(node, { hash: 'line' })
    const losses = review.section('Why parts were lost')
    await expect(losses).toContainText('of 40 parts')
    await expect(review.button('Turn the alarms on')).toBeHidden()

    for (const { folder, count, label } of faults) {
      await node.stream([folder], { recipe: 'capsule' }, notJudged)
      const row = losses.locator('ol').getByRole('link').filter({ hasText: label })
      await expect(row.locator('b')).toHaveText(String(count))
      if (folder === 'dark') {
        await review.button('Turn the alarms on').click()
        await expect(losses).toContainText('The alarms are on')
      }
    }
    await expect.poll(() => node.raisedAlarms()).toEqual(['low_yield', 'not_judged'])
    // The small images have the right light, although the model's region shows more of the bright ground.
    expect(JSON.stringify(await node.get('v1/status'))).not.toContain('brighter')
    await review.screenshot('losses-photos')
  } finally {
    await node.dispose()
  }
})
