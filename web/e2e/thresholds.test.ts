// Thresholds are dragged and saved, and records are exported. REVIEW_SCREENSHOTS=DIR saves the views.
import { execFileSync } from 'node:child_process'
import { appendFileSync, chmodSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { exportTexts } from '../src/export/text.ts'
import { thresholdTexts } from '../src/thresholds/text.ts'
import { audit as findings } from './audit.ts'
import { listed, newPage, patience, startDemo, unmeasured, type Demo } from './demo.ts'

const folder = process.env.REVIEW_SCREENSHOTS,
  x = thresholdTexts.en,
  slow = { timeout: patience }
let demo: Demo, page: Page, file: string

const button = (name: string) => page.getByRole('button', { name, exact: true })
const slider = (name: string) => page.getByRole('slider', { name })
const value = async (name: string) => Number(await slider(name).getAttribute('aria-valuenow'))
const assay = (...args: string[]) =>
  execFileSync('../bin/assay', ['--addr', demo.grpc, ...args], { encoding: 'utf8' })

async function open(query = 'lang=en&theme=dark'): Promise<void> {
  await page.goto('about:blank')
  await page.goto(`${demo.address}?${query}#thresholds/demo-board?class=short`)
  await page.getByRole('slider').first().waitFor()
}

async function audit(name = ''): Promise<void> {
  if (folder && name) await page.screenshot({ path: `${folder}/${name}.png` })
  expect(await findings(page)).toEqual([])
}

beforeAll(async () => {
  demo = await startDemo(24, { ...unmeasured, ASSAYD_RECIPES__SCAN_EVERY: '100ms' })
  file = join(demo.dir, 'recipes', 'demo-board.yaml')
  for (const [i, r] of (await listed(demo, 'page_size=1000')).results.entries()) {
    const planted = demo.truth.get(r.frame!.serial),
      called = r.judgements[0].defects.filter((d) => d.called)
    if (!planted || i % 6 === 5) continue // some stay undecided
    const words =
      planted.size === 0
        ? [{ id: 'good', kind: 'judged_good' }]
        : called.map((d) => {
            const left = planted.get(d.class) ?? 0
            planted.set(d.class, left - 1)
            return { id: `${d.id}`, kind: left > 0 ? 'real' : 'false_call', defectId: d.id }
          })
    await fetch(`${demo.address}v1/results/${r.id}/dispositions`, {
      method: 'POST',
      body: JSON.stringify({ operator: 'Wang Fang', words }),
    })
  }
  page = await newPage(demo, 'Li Na', { viewport: { width: 1440, height: 900 } })
})

afterAll(() => demo?.end())

test('lines move by pointer and keyboard, and a saved revision does what the page forecast', async () => {
  await open()
  const before = readFileSync(file, 'utf8'),
    [review, reject] = [await value(x.reviewAt), await value(x.rejectAt)]
  const { width } = (await page.locator('.score-axis').boundingBox())!,
    handle = (await slider(x.rejectAt).locator('span').boundingBox())!
  await page.mouse.move(handle.x + 9, handle.y + 9)
  await page.mouse.down()
  await page.mouse.move(handle.x + 9 + width * 0.2, handle.y - 200, { steps: 3 })
  await page.mouse.up()
  await expect.poll(() => value(x.rejectAt), slow).toBeCloseTo(reject + 0.2, 6)
  for (const key of ['PageUp', 'ArrowLeft', 'Shift+ArrowRight']) await slider(x.reviewAt).press(key)
  expect(await value(x.reviewAt)).toBeCloseTo(review + 0.091, 6)

  expect(await button(x.save).isDisabled()).toBe(true)
  await page.getByLabel(x.reason).fill('Operators check weak shorts')
  const forecast = await Promise.all(
    ['pass', 'review', 'fail', 'missed'].map((f) =>
      page.locator(`[data-figure=${f}] td`).last().textContent(),
    ),
  )
  const to = [await value(x.reviewAt), await value(x.rejectAt)]
  await button(x.save).click()
  await page.getByText(/^Saved on demo/).waitFor()
  await expect.poll(() => assay('thresholds', 'demo-board'), slow).toContain('revision 2')
  const printed = assay('thresholds', 'demo-board', '--class', 'short')
  expect(printed).toMatch(
    new RegExp(['current', ...to, ...forecast.toSpliced(3, 0, '0')].join(' +')),
  )
  expect(printed).toMatch(/^proposed +0\.\d[^]*Li Na set short to .*: Operators check weak shorts/m)
  expect(readFileSync(file, 'utf8').match(/#.*/g)?.slice(0, -1)).toEqual(before.match(/#.*/g) ?? [])
})

test.each([
  ['en', 'dark'],
  ['zh', 'light'],
] as const)('no finding of axe in %s, %s', async (language, theme) => {
  await open(`lang=${language}&theme=${theme}`)
  await page.getByLabel(thresholdTexts[language].reject).uncheck()
  await button(thresholdTexts[language].useProposal).click()
  await slider(thresholdTexts[language].rejectAt).waitFor()
  await audit(`thresholds-${language}`)
  await button(exportTexts[language].title).click()
  await audit(`export-${language}`)
})

test('a change that misses defects needs consent, a read-only file gives the lines, and an edit by hand stays', async () => {
  await page.setViewportSize({ width: 820, height: 1100 })
  await open()
  await page.getByLabel(x.reject).uncheck()
  await slider(x.reviewAt).press('End')
  await page.getByLabel(x.reason).fill('trial')
  expect(await button(x.save).isDisabled()).toBe(true)
  await page.getByLabel(/^I accept: Defect.* missed/).check()
  chmodSync(file, 0o444)
  await button(x.save).click()
  await page.getByText(x.notSaved).waitFor()
  expect(await page.locator('pre').textContent()).toMatch(/review_at: 1\b[^]*Li Na/)
  expect(await page.locator('.thresholds').evaluate((e) => e.scrollWidth - e.clientWidth)).toBe(0)
  await audit('thresholds-read-only')

  chmodSync(file, 0o644)
  appendFileSync(file, '# by hand\n')
  await button(x.save).click()
  await page.getByText(/refused: .*reload/).waitFor()
  expect(readFileSync(file, 'utf8')).toMatch(/# by hand\n$/)
})

test('the page downloads what the command writes, and training data', async () => {
  const e = exportTexts.en
  const download = async (table: string) => {
    await button(e.title).click()
    await page.getByLabel(e.content).selectOption(table)
    const [got] = await Promise.all([page.waitForEvent('download'), button(e.download).click()])
    return readFileSync(await got.path(), 'utf8')
  }
  await open()
  expect(await download('defects')).toBe(
    assay('export', 'defects', '--recipe', 'demo-board', '--out', '-'),
  )
  expect(/images\/\w{32}\.jpg[^]*"bbox"[^]*"name":"short"/.test(await download('labels'))).toBe(
    true,
  )
  await button(e.title).click()
  for (const time of [e.from, e.to]) await page.getByLabel(time).fill('2026-01-01T08:00')
  await button(e.download).click()
  await page.getByText(/is not before/).waitFor()
})
