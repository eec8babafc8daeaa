// The pictures of docs/review.md: scripts/web.sh pictures.
import { afterAll, beforeAll, describe, test } from 'vitest'
import { look, newPage, press, startDemo, type Demo } from './demo.ts'

const folder = process.env.REVIEW_PICTURES

describe.skipIf(!folder)('pictures', () => {
  let demo: Demo
  beforeAll(async () => {
    demo = await startDemo(24)
  })
  afterAll(() => demo?.end())

  test.each([
    ['board', 'theme=dark&lang=en', 'Li Na', ['KeyF', 'KeyD']],
    ['light', 'theme=light&lang=zh', '李娜', ['KeyF', 'KeyD', 'Digit0']],
  ])('%s', async (name, query, who, keys) => {
    const page = await newPage(demo, who, { viewport: { width: 1440, height: 900 } })
    await page.goto(`${demo.address}?${query}`)
    await page.locator('.def').first().waitFor()
    await press(page, ...keys)
    await look(page)
    await page.waitForFunction(() => [...document.images].every((i) => i.complete))
    await page.screenshot({ path: `${folder}/${name}.png` })
  })
})
