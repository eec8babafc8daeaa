// Only what a person meant, of what that person saw, is recorded. Events that must come fast are made inside the page,
// in one task and with their own timestamps, so that a busy machine cannot stretch them.
import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { dwell } from '../src/sight.ts'
import { textsFor } from '../src/text.ts'
import {
  board,
  full,
  hold,
  listed,
  look,
  newPage,
  patience,
  press,
  settle,
  startBrowser,
  startDemo,
  type Demo,
} from './demo.ts'

const t = textsFor('en', board),
  slowly = { timeout: patience }
let demo: Demo
beforeAll(async () => {
  demo = await startDemo(12)
  expect((await listed(demo, 'open=true')).left).toBeGreaterThan(5)
})
afterEach(async () => {
  for (const c of demo.browser.contexts()) await c.close()
  for (const { id } of (await listed(demo, 'open=true')).results) {
    for (const who of ['Anna', 'engineer'])
      await fetch(`${demo.address}v1/results/${id}/claim?operator=${who}&client=test`, {
        method: 'DELETE',
      })
  }
})
afterAll(() => demo?.end())

async function open(name: string, fragment = '', browser = demo.browser): Promise<Page> {
  const page = await newPage({ browser }, name)
  await page.goto(`${demo.address}?lang=en#${fragment}`)
  await look(page)
  return page
}
const serialOn = async (page: Page) => (await page.getByTestId('serial').textContent())!
const stored = async (serial: string) => (await listed(demo, `serial=${serial}`)).results[0]
const recorded = async (serial: string) =>
  (await stored(serial)).dispositions.map((d) => `${d.kind} by ${d.operator}`)
const decided = (page: Page) => page.locator('.qhead .dim').textContent()
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

/** Types in no time. Returns whether the browser was left to act on the last key. */
async function burst(page: Page, keys: string[]): Promise<boolean> {
  const left = await page.evaluate((keys) => {
    const value = performance.now()
    return keys
      .map((key) => {
        const code = /^[a-z]$/i.test(key)
          ? `Key${key.toUpperCase()}`
          : /\d/.test(key)
            ? `Digit${key}`
            : key
        const e = new KeyboardEvent('keydown', {
          key,
          code,
          shiftKey: /^[A-Z]$/.test(key),
          bubbles: true,
          cancelable: true,
        })
        return document.activeElement!.dispatchEvent(
          Object.defineProperty(e, 'timeStamp', { value }),
        )
      })
      .at(-1)!
  }, keys)
  await settle(page)
  return left
}

test('a scan decides nothing, presses no button, and opens the board with its serial', async () => {
  const page = await open('Li')
  await page.locator('.key.f').focus()
  for (const code of ['PCF-2231-F', 'FFDFFD', 'nf?s']) {
    expect(await burst(page, [...code, 'Enter'])).toBe(false)
    await page.getByText(t.unknownSerial(code)).waitFor()
  }
  const serial = (await listed(demo, 'open=true')).results[0].frame!.serial
  await burst(page, [...serial, 'Enter'])
  await expect.poll(() => serialOn(page), slowly).toBe(serial)
  await page.waitForURL((u) => u.hash === `#results?serial=${serial}`)
  expect(await page.getByLabel(t.findSerial).inputValue()).toBe(serial)
  await page.goBack()
  expect(await decided(page)).toBe(t.decided(0))
})

test('a worn key and a trembling tap decide one board each', async () => {
  const page = await open('Li')
  await page.route('**/dispositions', (r) => r.abort())
  await burst(page, ['F', 'F'])
  expect(await decided(page)).toBe(t.decided(1))
  await look(page)
  const at = await page.evaluate(() => performance.now())
  for (const value of [at, at + 150]) {
    await page
      .getByRole('button', { name: t.judged_good })
      .last()
      .evaluate(
        (b, value) =>
          b.dispatchEvent(
            Object.defineProperty(new MouseEvent('click', { bubbles: true }), 'timeStamp', {
              value,
            }),
          ),
        value,
      )
  }
  await page.getByText(t.tooSoon).waitFor()
  expect(await decided(page)).toBe(t.decided(2))
})

test('nothing is decided while the picture is on its way', async () => {
  const page = await newPage(demo, 'Li')
  let release!: () => void
  const released = new Promise<void>((go) => {
    release = go
  })
  await page.route('**/dispositions', (r) => r.abort())
  await page.route('**/image', async (r) => {
    await released
    await r.continue()
  })
  await page.goto(`${demo.address}?lang=en`, { waitUntil: 'commit' })
  await page.locator('.me').waitFor()
  await page.waitForFunction(
    (ms) => performance.now() > Number(document.querySelector('footer')?.dataset.since) + ms,
    2 * dwell,
  )
  await page.keyboard.press('f')
  await page.getByText(t.tooSoon).waitFor()
  release()
  await press(page, 'f')
  expect(await decided(page)).toBe(t.decided(1))
})

test('where the name comes last, the keys are not ready before the claim is answered', async () => {
  const page = await newPage(demo, 'Li')
  const asked = await hold(page, '**/v1/me')
  await page.goto(`${demo.address}?lang=en`)
  await page.locator('footer[data-picture=drawn]').waitFor()
  const first = await page.evaluateHandle(() => ({
    ready: new Promise((seen) =>
      new MutationObserver(() => {
        if (document.querySelector('.me')) seen(!!document.querySelector('footer[data-since]'))
      }).observe(document.body, { childList: true, subtree: true }),
    ),
  }))
  await (await asked()).continue()
  expect(await first.evaluate((f) => f.ready)).toBe(false)
})

test("yesterday's decision is asked again, and overrules the engineer only on purpose", async () => {
  const evening = await open('Li'),
    serial = await serialOn(evening),
    context = evening.context()
  await context.setOffline(true)
  await press(evening, 'Shift+KeyF')
  await evening.goto('about:blank') // a page that is being closed is online for its last moment
  await evening.close()
  await press(await open('engineer', `results?serial=${serial}`), 'Shift+KeyD')
  await expect.poll(() => recorded(serial), slowly).toEqual(['judged_bad by engineer'])

  await context.setOffline(false)
  const page = await context.newPage()
  await page.goto(`${demo.address}?lang=en`)
  await page.getByRole('dialog', { name: t.stale }).getByText('engineer').waitFor()
  await button(page, t.lookAgain).click()
  expect(await serialOn(page)).toBe(serial)
  await press(page, 'Shift+KeyF')
  await page.getByRole('dialog', { name: t.overrule }).getByText('engineer').waitFor()
  expect(await burst(page, [...'F-1', 'Tab'])).toBe(false)
  await page.keyboard.press('Enter')
  expect(await recorded(serial)).toEqual(['judged_bad by engineer'])
  await press(page, 'Shift+KeyF')
  await button(page, t.recordMine).click()
  await expect
    .poll(async () => (await stored(serial)).effective?.verdict, slowly)
    .toBe('VERDICT_PASS')
})

test('of two people at one board the later one is asked', async () => {
  const li = await open('Li'),
    anna = await open('Anna'),
    serial = await serialOn(li)
  expect(await serialOn(anna)).not.toBe(serial)
  await anna.locator('.item', { hasText: serial }).click()
  await anna.getByText(t.claimedBy('Li')).waitFor()
  await press(li, 'd')
  await expect.poll(() => recorded(serial), slowly).toEqual(['real by Li'])
  await press(anna, 'f')
  // Stale or overruling, as Anna's page has heard of Li's decision or not.
  await anna.getByRole('dialog').getByText('Li', { exact: true }).waitFor()
  expect(await recorded(serial)).toEqual(['real by Li'])
})

test('a translator that ignores translate="no" leaves no old text on the page', async () => {
  const plain = await open('Li'),
    translated = await open('Li')
  expect(await plain.evaluate(() => document.body.translate)).toBe(false)
  for (const page of [plain, translated]) await page.route('**/dispositions', (r) => r.abort())
  const read = (page: Page) =>
    page.locator('.item .v, .strip, .tag, .label, .why > div, .why dl').allTextContents()
  for (const key of ['ArrowDown', 'f', 'u', 'Shift+KeyF', 'u', 'Shift+KeyD']) {
    await translated.evaluate(() => {
      // as translators do: each text node gives way to an element
      for (const e of document.querySelectorAll('#page :not(font)')) {
        for (const text of [...e.childNodes]) {
          if (text instanceof Text)
            text.replaceWith(
              Object.assign(document.createElement('font'), { textContent: text.data }),
            )
        }
      }
    })
    await Promise.all([press(plain, key), press(translated, key)])
    await vi.waitFor(async () => expect(await read(translated)).toEqual(await read(plain)), slowly)
  }
})

const parts = full ? 200 : 12

/** Sends the demo's defective boards again as parts of lot SHIFT, at a rate in frames a second. */
async function produce(first: number, count: number, rate: number): Promise<void> {
  const boards = (await listed(demo, 'ascending=true&page_size=12')).results.filter(
    (r) => r.judgements[0].verdict === 'VERDICT_FAIL',
  )
  const images = await Promise.all(
    boards.map(async (r) =>
      Buffer.from(await (await fetch(`${demo.address}v1/results/${r.id}/image`)).arrayBuffer()),
    ),
  )
  const folder = join(demo.dir, `shift-${first}`),
    rows = ['file,reference']
  mkdirSync(folder)
  for (let n = first; n < first + count; n++) {
    writeFileSync(join(folder, `SHIFT-${1000 + n}.jpg`), images[n % images.length])
    rows.push(`SHIFT-${1000 + n}.jpg,${boards[n % boards.length].frame!.reference}`)
  }
  writeFileSync(join(folder, 'frames.csv'), rows.join('\n'))
  await promisify(execFile)('../bin/assay', [
    'stream',
    '--addr',
    demo.grpc,
    '--recipe',
    'demo-board',
    '--view',
    'top',
    '--lot',
    'SHIFT',
    '--budget',
    '10m',
    '--rate',
    `${rate}`,
    folder,
  ])
}

test(`two browsers clear ${parts} parts while the line goes on: none is decided twice, none left out`, async ({
  onTestFinished,
}) => {
  const second = await startBrowser()
  onTestFinished(() => second.close())
  await produce(0, parts / 4, 0)
  const pages = await Promise.all([open('Li', '?lot=SHIFT'), open('Anna', '?lot=SHIFT', second)]),
    began = performance.now()
  // Attempts count too: the node refuses the second decision on a part, but the work was done twice.
  const attempts = new Map<string, string>()
  let lists = 0
  const work = async (page: Page) => {
    page.on('request', (r) => {
      if (r.url().endsWith('/dispositions')) attempts.set(r.postData()!, r.url())
      if (r.url().includes('open=true')) lists++
    })
    while (attempts.size < parts) {
      expect(new Set(attempts.values()).size, 'parts that were decided').toBe(attempts.size)
      const ready = await page.evaluate((dwell) => {
        const { picture, since } = document.querySelector('footer')!.dataset
        return picture === 'drawn' && performance.now() > Number(since) + dwell
      }, dwell)
      if (ready) await page.keyboard.press('Shift+KeyD')
      await settle(page)
    }
    await page.getByText(t.noMatch).waitFor()
  }
  await Promise.all([produce(parts / 4, (parts * 3) / 4, 2), ...pages.map(work)])

  await expect.poll(async () => (await listed(demo, 'lot=SHIFT&open=true')).left, slowly).toBe(0)
  const { results } = await listed(demo, 'lot=SHIFT&page_size=1000')
  expect(results.map((r) => r.dispositions.length)).toEqual(Array(parts).fill(1))
  expect(attempts.size).toBe(parts)
  const [li, anna] = ['Li', 'Anna'].map(
    (who) => results.filter((r) => r.dispositions[0].operator === who).length,
  )
  expect(Math.min(li, anna)).toBeGreaterThan(0)
  console.log(
    `${results.length} parts, ${attempts.size} decisions (Li ${li}, Anna ${anna}) in ${((performance.now() - began) / 1000).toFixed(0)} s; the queue was listed ${lists} more times`,
  )
})
