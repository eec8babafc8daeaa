// A product is taught in the browser and learns from a false call. REVIEW_SCREENSHOTS=DIR saves the views.
import { AxeBuilder } from '@axe-core/playwright'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { productTexts } from '../src/products/text.ts'
import { texts } from '../src/text.ts'
import type { ListResults } from '../src/wire.ts'
import { newPage, patience, press, settle, startBrowser } from './demo.ts'
import { drop, startNode, submit, type TeachingNode } from './teaching.ts'

const dir = mkdtempSync(join(tmpdir(), 'assay-teach-')),
  p = productTexts.en,
  slow = { timeout: patience }
let node: TeachingNode, browser: Browser, page: Page, address: string

const covers = (kind: string) =>
  readdirSync(join(dir, 'covers', kind)).map((f) => join(dir, 'covers', kind, f))
const results = async (query: string) =>
  ((await (await fetch(`${address}v1/results?${query}`)).json()) as ListResults).results
const button = (name: string) => page.getByRole('button', { name, exact: true })

/** Sends files and returns their verdicts. Once the station has a job order, the camera names no recipe. */
async function inspect(station: string, ...files: string[]): Promise<string[]> {
  const { job } = (await (await fetch(`${address}v1/job?line=L1&station=${station}`)).json()) as {
    job: unknown
  }
  const sent = spawnSync(
    '../bin/assay',
    [
      '--addr',
      `unix:${dir}/data/control.sock`,
      'stream',
      '--line',
      'L1',
      '--station',
      station,
      '--camera',
      'top',
      '--budget',
      '10m',
      ...(job ? [] : ['--recipe', 'new', '--new-product']),
      ...files,
    ],
    { encoding: 'utf8', ...slow },
  )
  return Promise.all(
    files.map(async (f) => {
      const [r] = await results(`station=${station}&serial=${basename(f, '.jpg')}`)
      expect(r, sent.stderr).toBeDefined()
      return r.judgements[0].verdict.replace('VERDICT_', '')
    }),
  )
}

/** Runs axe in English on the dark theme, and in Chinese on the light one. */
async function audit(view: string): Promise<void> {
  for (const language of ['en', 'zh'] as const) {
    const folder = process.env.REVIEW_SCREENSHOTS
    if (folder)
      await page.mouse
        .move(0, 0)
        .then(() => page.screenshot({ path: `${folder}/${view}-${language}.png` }))
    const { violations } = await new AxeBuilder({ page }).setLegacyMode(true).analyze()
    expect(
      violations.flatMap((v) =>
        v.nodes.map((n) => `${view}, ${language}: ${v.id}: ${n.target} ${n.failureSummary}`),
      ),
    ).toEqual([])
    await button(texts[language].theme).click()
    await button(texts[language].language).click()
  }
}

beforeAll(async () => {
  execFileSync('../bin/assay', ['render', '--covers', join(dir, 'covers')])
  node = await startNode(dir)
  address = `http://${node.http}/`
  browser = await startBrowser()
  page = await newPage({ browser }, 'Li Na', { viewport: { width: 1440, height: 900 } })
})

afterAll(async () => {
  await browser?.close()
  await node?.stop()
  rmSync(dir, { recursive: true, force: true })
})

test('a product is taught from dropped images, a false call is learned, and the next such part passes', async () => {
  expect(await inspect('covers', ...covers('empty'))).toEqual(['UNDETERMINED'])
  await page.goto(`${address}?lang=en&theme=dark`)
  await press(page, 'KeyS')
  await page.getByRole('link', { name: p.products }).click()
  await page.getByLabel(p.name).fill('Pump cover')
  await page.getByLabel(p.grade).selectOption('fast')
  await page.getByLabel(p.station).selectOption('L1 / covers / top')
  await drop(page, [...covers('good'), ...covers('empty')])
  const canvas = page.locator('.regions svg'),
    { width } = (await canvas.boundingBox())!
  await canvas.dragTo(canvas, {
    sourcePosition: { x: width * 0.25, y: width * 0.15 },
    targetPosition: { x: 4, y: 4 },
  })

  await submit(page, p.check)
  await button(p.createAnyway).waitFor()
  expect(await page.locator('.warned').allTextContents()).toEqual([
    expect.stringMatching(/cover-400.jpg.*empty fixture/),
  ])
  expect(readdirSync(join(dir, 'recipes'))).toEqual([])
  await audit('new-product')
  await submit(page, p.createAnyway)
  await page.getByText(p.unlike).waitFor()
  expect(readFileSync(join(dir, 'recipes/pump-cover.yaml'), 'utf8')).toMatch(
    /kind: exclude.*\[\[\d, \d\], \[1(19|20|21), \d\]/,
  )

  const stamped = covers('stamped'),
    defective = covers('defective')
  // One by one: the order in which frames are recorded decides which one is held out.
  for (const f of [...stamped.slice(0, 4), ...defective.slice(0, 2)])
    expect(await inspect('covers', f)).toEqual(['REVIEW'])
  await inspect('covers', ...covers('more-good'))
  await page.locator('.verdicts .pass').first().waitFor()
  const waiting = (await results('open=true')).length
  await expect.poll(() => page.locator('.tab .count').textContent(), slow).toBe(`${waiting}`)
  await page.keyboard.press('Shift+KeyD') // decides nothing on this tab
  await settle(page)
  expect(await results('open=true')).toHaveLength(waiting)

  await page.getByRole('link', { name: texts.en.title }).click()
  for (let left; (left = await results('open=true')).length;) {
    const serial = /cover-\d+/.exec((await page.locator('.stage .tag').first().textContent())!)![0]
    const before = left.find((r) => r.frame?.serial === serial)!
    await press(page, serial.startsWith('cover-3') ? 'KeyD' : 'KeyF')
    await expect
      .poll(async () => (await results(`serial=${serial}`))[0].dispositions.length, slow)
      .toBeGreaterThan(before.dispositions.length)
  }

  await page.getByRole('link', { name: p.products }).click()
  expect(await submit(page, p.learn)).toContain('"better"')
  await page.getByText(p.outcome.better).waitFor()
  expect(await page.getByAltText(p.outlier).count()).toBeGreaterThan(0) // the stamp is new to the model
  expect(
    await page.getByRole('row', { name: p.found }).getByRole('cell').allTextContents(),
  ).toEqual(['2 of 2', '2 of 2'])
  expect(await inspect('covers', stamped[4])).toEqual(['REVIEW']) // a proposal does not judge
  await page.locator('.verdicts li:has(img)', { hasText: 'cover-204' }).waitFor()
  await audit('proposal')
  await submit(page, p.activate('2'))
  await page.getByText(p.activated('2')).waitFor()
  // stamped[4] was neither learned nor compared on. stamped[5] would be called even without its stamp.
  // It goes last: twice in a row, it would be taken for a frozen camera.
  expect(await inspect('covers', ...defective.slice(2), stamped[4])).toEqual([
    'REVIEW',
    'REVIEW',
    'PASS',
  ])
  const [after, before] = (await results('serial=cover-204')).map((r) =>
    Math.max(...r.judgements[0].defects.map((d) => d.score)),
  )
  console.log(
    `the next stamped cover scores ${before.toFixed(3)} with version 1, and ${after.toFixed(3)} with version 2`,
  )
  expect(after, 'too near the threshold of 0.5 to pass on every CPU').toBeLessThan(0.48)
  expect(readFileSync(join(dir, 'data/models/pump-cover/2/model.yaml'), 'utf8')).toContain(
    'operators: [Li Na]',
  )
})

test('a product is taught from the next 20 frames of a camera', async () => {
  await inspect('lids', ...covers('empty'))
  await page.goto(`${address}?lang=en#products+`)
  await page.getByLabel(p.name).fill('lid')
  await page.getByLabel(p.grade).selectOption('fast')
  await page.getByLabel(p.station).selectOption('L1 / lids / top')
  await button(p.capture(20)).click()
  await button(p.stop(0, 20)).waitFor()
  // One frame is recorded later than those that follow it.
  let late = 'cover-003'
  await page.route(/\/v1\/results\?.*camera=/, async (r) => {
    const list = (await (await r.fetch()).json()) as ListResults
    await r.fulfill({ json: { results: list.results.filter((x) => x.frame?.serial !== late) } })
  })
  await inspect('lids', ...covers('good').slice(0, 10))
  await button(p.stop(9, 20)).waitFor()
  late = ''
  await button(p.stop(10, 20)).waitFor()
  await inspect('lids', ...covers('good').slice(10), covers('more-good')[0])
  await button(p.capture(20)).waitFor()
  await page
    .getByRole('group', { name: 'cover-003' })
    .getByRole('button', { name: p.leaveOut })
    .click()
  await page.getByText(p.chosen(19, 20)).waitFor()
  // A region over most of the part needs consent.
  const canvas = page.locator('.regions svg'),
    { width } = (await canvas.boundingBox())!
  await canvas.dragTo(canvas, {
    sourcePosition: { x: width * 0.8, y: width * 0.8 },
    targetPosition: { x: 4, y: 4 },
  })
  await submit(page, p.check)
  await page.getByText(p.hidesMost).waitFor()
  expect(await page.locator('.actions .go').isDisabled()).toBe(true)
  await audit('hidden-part')
  await page.getByLabel(/I accept that no defect is found there/).check()
  await submit(page, p.create)
  expect(readdirSync(join(dir, 'data/models/lid/1/good'))).toHaveLength(19)
  expect(readFileSync(join(dir, 'data/models/lid/1/model.yaml'), 'utf8')).toContain('width: 256')
})
