// The line view of a running demo. With REVIEW_PICTURES it also takes the screenshots of docs/review.md.
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Report } from '../src/line/api.ts'
import { lineTexts } from '../src/line/text.ts'
import { audit } from './audit.ts'
import { newPage, startDemo, unmeasured, type Demo } from './demo.ts'

const folder = process.env.REVIEW_PICTURES,
  l = lineTexts.en
// The shift began two hours ago in a half-hour zone, so that it does not end during the test.
const hour = (later: number) =>
  `${new Date(Date.now() + (5.5 + later) * 3600_000).toISOString().slice(11, 13)}:00`
const shifts = [hour(-2), hour(6), hour(14)]

let demo: Demo, page: Page
const stats = async (query: string) =>
  (await (await fetch(`${demo.address}v1/stats?${query}`)).json()) as Report

beforeAll(async () => {
  demo = await startDemo(
    folder ? 60 : 4,
    { ...unmeasured, ASSAYD_STATS__TIME_ZONE: 'Asia/Kolkata', ASSAYD_STATS__SHIFTS: shifts.join() },
    false,
  )
  for (let filled = false; !filled;) {
    await new Promise((done) => setTimeout(done, 500))
    const { total, groups } = await stats('by=lot')
    filled = total.defects.real > 0 && !!total.answers && groups.length >= (folder ? 7 : 2)
  }
  page = await newPage(demo, 'Li Na', {
    viewport: { width: 1440, height: 900 },
    timezoneId: 'America/Chicago',
  })
})
afterAll(() => demo?.end())

async function open(query = 'lang=en&theme=dark', fragment = 'line'): Promise<void> {
  await page.goto(`${demo.address}?${query}#${fragment}`)
  await page.locator('.ln-totals').waitFor()
}

/** The marks of a chart cannot be as large as a finger. */
const findings = async () => (await audit(page)).filter((f) => !f.startsWith('too small'))

test.each([
  ['zh', 'light'],
  ['en', 'dark'],
])('every card is filled, and axe finds nothing: %s, %s', async (language, theme) => {
  await open(`lang=${language}&theme=${theme}`)
  for (const part of [
    '.ln-stations li:nth-child(2) img',
    '.ln-bar',
    '.ln-pareto td .ln-real',
    '.ln-map img',
    '.ln-point',
  ])
    await page.locator(part).first().waitFor()
  await page.waitForFunction(() => [...document.images].every((i) => i.naturalWidth > 0))
  expect(await page.locator('.ln-head p').textContent()).toMatch(
    new RegExp(`${shifts[0]} – .* ${shifts[1]} \\(UTC\\+05:30\\)`),
  )
  if (folder) await page.screenshot({ path: `${folder}/line-${language}.png` })
  expect(await findings()).toEqual([])
})

test.each(['.ln-pareto td:nth-child(3) a', '.ln-map li a', '.ln-control a'])(
  '%s leads to its images',
  async (figure) => {
    await open()
    await page.locator(figure).first().click()
    await page.locator('.partcard img').first().waitFor()
  },
)

test('it fits a tablet, and prints on one sheet, black on white', async () => {
  await open()
  await page.setViewportSize({ width: 820, height: 1180 })
  expect(
    await page
      .locator('.ln, .ln-card')
      .evaluateAll((all) =>
        all.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.className),
      ),
  ).toEqual([])
  await page.emulateMedia({ media: 'print' })
  expect(await page.locator('h1').evaluate((e) => getComputedStyle(e).color)).toBe('rgb(0, 0, 0)')
  expect(await page.locator('button:visible').count()).toBe(0)
  expect(
    (await page.pdf({ format: 'A4' })).toString('latin1').match(/\/Type \/Page\b/g),
  ).toHaveLength(1)
  await page.emulateMedia({ media: 'screen' })
})

test('the next shift is empty, and has this one beside it', async () => {
  await open(undefined, `line?at=${(await stats('')).to}`)
  await page.locator('.ln-stations').getByText(l.nothing).first().waitFor()
  expect(await page.locator('.ln-totals a', { hasText: l.firstPass }).textContent()).toMatch(
    /–.*last shift \d+\.\d %/,
  )
  await page.getByRole('button', { name: l.earlier }).click()
  await page.locator('.ln-pareto').waitFor()
})

test('old figures say that they are old', async () => {
  await open()
  await page.route('**/v1/stats?*', (r) => r.fulfill({ status: 503, json: { message: 'away' } }))
  await page.getByRole('button', { name: l.by.hour }).click()
  await page.getByText(l.stale('away')).waitFor()
  await page.unrouteAll()
})
