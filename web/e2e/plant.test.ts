// A shift with a product that has no template: scripts/web.sh e2e plant. Each test goes on from the one before.
// REVIEW_SCREENSHOTS=DIR saves the views. REVIEW_PHOTOS=DIR takes a set in MVTec AD's layout instead of rendered
// covers.
import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { extname, join } from 'node:path'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { textsFor } from '../src/text.ts'
import { audit, layoutFaults } from './audit.ts'
import {
  full,
  imagesWritten,
  listed,
  look,
  newPage,
  patience,
  press,
  startBrowser,
  unmeasured,
} from './demo.ts'

const photos = process.env.REVIEW_PHOTOS,
  noun = photos ? undefined : { en: 'cover', 'zh-CN': '泵盖' },
  t = textsFor('en', noun)
let dir: string,
  node: ChildProcess,
  browser: Browser,
  page: Page,
  address = '',
  good: string[],
  bad: string[]

const run = promisify(execFile)
const assay = async (...args: string[]) =>
  (await run('../bin/assay', ['--addr', `unix:${dir}/data/control.sock`, ...args])).stdout
const until = <T>(value: () => T) => expect.poll(value, { timeout: patience })
const waiting = async () => (await listed({ address }, 'open=true')).left
const serial = () => page.getByTestId('serial').textContent()
const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
const visit = (fragment: string) =>
  page.evaluate((f) => {
    location.hash = f
  }, fragment)
const imagesLoaded = () =>
  page.waitForFunction(
    () =>
      !document.querySelector('.state, .qlist span.crop') &&
      [...document.images].every((i) => i.complete && i.naturalWidth),
  )

async function startNode(): Promise<void> {
  node = spawn(
    '../bin/assayd',
    [
      'listen.grpc=127.0.0.1:0',
      `listen.http=${address ? new URL(address).host : '127.0.0.1:0'}`,
      'images.min_free=0',
      `node.data_dir=${dir}/data`,
      `recipes.dir=${dir}/my-recipes`,
      `models.dir=${dir}/my-models`,
    ].flatMap((s) => ['--set', s]),
    { env: unmeasured, stdio: ['ignore', 'ignore', 'pipe'] },
  )
  let log = ''
  address = await new Promise<string>((found, failed) => {
    node.stderr!.on('data', (more: Buffer) => {
      const http = /msg="node is up".* http=(\S+)/.exec((log += more.toString()))
      if (http) found(`http://${http[1]}/`)
    })
    node.on('exit', (code) => failed(new Error(`the node ended with ${code}:\n${log}`)))
  })
  await vi.waitFor(() => assay('status'), { timeout: patience, interval: 500 })
}

/** Inspects images as SN-first and following. */
async function inspect(first: number, images: string[], ...flags: string[]): Promise<void> {
  const files = images.map((from, i) => {
    const to = join(dir, `SN-${first + i}${extname(from)}`)
    copyFileSync(from, to)
    return to
  })
  await assay(
    'stream',
    '--recipe',
    'product',
    '--line',
    'L3',
    '--station',
    'final',
    '--camera',
    'top',
    '--budget',
    '10m',
    ...flags,
    ...files,
  ).catch((e: { code: number }) => {
    if (e.code !== 3) throw e
  }) // 3: some were not judged
  await imagesWritten({ address })
}

/** Audits the view in English on the dark theme, and in Chinese on the light one. */
async function check(view: string): Promise<void> {
  for (const language of ['en', 'zh'] as const) {
    const folder = process.env.REVIEW_SCREENSHOTS
    if (folder)
      await imagesLoaded().then(() =>
        page.screenshot({ path: `${folder}/${view}-${language}.png` }),
      )
    expect.soft(await audit(page), `${view}, ${language}`).toEqual([])
    for (const name of ['theme', 'language'] as const)
      await button(textsFor(language)[name]).dispatchEvent('click') // also behind a dialog
  }
}

describe.skipIf(!full)('a product without a template', () => {
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'assay-plant-'))
    if (!photos) await run('../bin/assay', ['render', '--covers', dir])
    const files = (folder: string) =>
      readdirSync(join(photos ?? dir, folder)).map((f) => join(photos ?? dir, folder, f))
    good = files(photos ? 'train/good' : 'good').slice(0, 20)
    bad = photos ? files('test/defect') : [...files('defective'), ...files('stamped')]
    mkdirSync(join(dir, 'taught'))
    good.forEach((f, i) => copyFileSync(f, join(dir, 'taught', `${i}${extname(f)}`)))
    await run(join(process.cwd(), '../bin/assayd'), ['teach', '--name', 'product', 'taught'], {
      cwd: dir,
    })
    const recipe = join(dir, 'my-recipes/product.yaml')
    writeFileSync(
      recipe,
      `${readFileSync(recipe, 'utf8').replace(/^keep:.*$/m, '')}\nkeep: {pass: all}\n`,
    )
    if (noun) appendFileSync(recipe, `noun: ${JSON.stringify(noun)}\n`)
    await startNode()
    await inspect(1000, bad.slice(0, 10), '--lot', 'A', '--run', 'first')
    await inspect(
      2000,
      Array.from({ length: 40 }, (_, i) => bad[i % bad.length]),
      '--lot',
      'B',
    )
    browser = await startBrowser()
    page = await newPage({ browser }, 'Li Na', { viewport: { width: 1280, height: 860 } })
    page.on('pageerror', (e) => expect.soft(e.message).toBe(''))
    await page.goto(`${address}?lang=en&theme=dark`)
  })

  afterAll(async () => {
    await browser?.close()
    if (node?.kill('SIGTERM')) await once(node, 'exit')
    rmSync(dir, { recursive: true, force: true })
  })

  test("the other half shows the model's typical image until a good part has come", async () => {
    if (!(await listed({ address }, 'verdict=PASS')).results.length)
      await page.getByText(t.typical).waitFor()
    await press(page, 'KeyH', 'Digit0')
    await until(() =>
      page.$eval('canvas', (c) =>
        c
          .getContext('2d')!
          .getImageData(0, 0, c.width, c.height)
          .data.some((v, i) => i % 4 === 3 && v === 255),
      ),
    ).toBe(true)
    await check('heatmap')
    await inspect(3000, [good[0]])
    await press(page, 'ArrowDown')
    await page.getByText(t.lastGood).waitFor()
  })

  test('nothing overlaps on a tablet, and a phone shows the image first', async () => {
    for (const [name, width, height] of [
      ['tablet', 820, 1180],
      ['phone', 390, 844],
    ] as const) {
      await page.setViewportSize({ width, height })
      await look(page)
      await check(name)
    }
    expect((await page.locator('.pane').first().boundingBox())!.y).toBeLessThan(60)
    await press(page, 'KeyL')
    for (const width of [820, 1024, 1101, 1920, 1280]) {
      await page.setViewportSize({ width, height: 860 })
      expect(await page.evaluate(layoutFaults), `${width} px`).toEqual([])
    }
    await press(page, 'KeyL', 'KeyH')
  })

  test('a held part is listed with its note until somebody judges it', async () => {
    const held = await serial(),
      note = 'Is this within the limit sample?'
    await press(page, 'KeyN')
    await page.getByPlaceholder(t.note).fill(note)
    await button(t.keep).click()
    await press(page, 'KeyS')
    await page.getByRole('link', { name: `${t.lists.held} 1` }).click()
    await page.locator('.item q', { hasText: note }).waitFor()
    expect(await assay('results', '--held')).toMatch(
      new RegExp(`${held} +L3/final .* Li Na +${note}`),
    )
    await look(page)
    await check('held')
    await press(page, 'Shift+KeyD')
    await page.getByText(t.noneHeld).waitFor()
  })

  test('filters and searches are links, and a repaired part leaves the queue', async () => {
    await visit('queue')
    await button(t.filter).click()
    await page.getByLabel(t.lot, { exact: true }).fill('A')
    await check('filter')
    await button(t.apply).click()
    expect(page.url()).toMatch(/#queue\?lot=A$/)
    await page.reload()
    const {
        left,
        results: [last],
      } = await listed({ address }, 'open=true&lot=A'),
      repaired = last.frame!.serial
    await until(() => page.locator('.item').count()).toBe(left)
    await assay('parts', 'repair', repaired, '--by', 'Li Na')
    await inspect(Number(repaired.slice(3)), [good[1]], '--run', 'second')
    await until(() => page.getByTestId('left').textContent()).toBe(`${left - 1}`)
    await page.getByLabel(t.findSerial).fill(repaired)
    await page.keyboard.press('Enter')
    await until(() => page.locator('.item').count()).toBe(2)
    await visit(`results?serial=${repaired}&id=${last.id}`)
    await page.getByText(t.supersededLong).waitFor()
    await check('serial')
    await page.getByRole('link', { name: t.remove(t.serial) }).click()
    expect(page.url()).toMatch(/#queue\?lot=A$/)
    for (const [link, says] of [
      [`?id=${'0'.repeat(32)}`, 'not found'],
      ['?day=2001-01-01', t.noMatch],
      ['?day=soon', t.badLink],
    ]) {
      await visit(link)
      await page.locator('.idle', { hasText: says }).waitFor()
    }
  })

  test('an engineer passes unseen parts with a reason, they are no false calls, and one undo brings all back', async () => {
    const before = await waiting()
    await visit('queue?layout=grid')
    await page.locator('.partcard > button').nth(1).click()
    await page
      .locator('.partcard > button')
      .nth(4)
      .click({ modifiers: ['Shift'] })
    await page.getByText(t.selected(4)).waitFor()
    await check('grid')
    await button(t.selectAll).click()
    await button(t.bulk.judged_good).click()
    expect(await button(t.record).isDisabled()).toBe(true)
    await page.getByLabel(t.reason).fill('Dust on the lens, lot checked by hand')
    await check('bulk')
    await button(t.record).click()
    await page.getByText(t.bulkDone(before, 0)).waitFor()
    expect(await waiting()).toBe(0)
    expect(await assay('results', '--false-calls', join(dir, 'false'))).toContain('No false calls')
    expect(await (await fetch(`${address}v1/products`)).json()).toMatchObject({
      products: [{ newDecisions: { good: 0 } }],
    })
    await page.reload()
    await button(/Undo/).click()
    await page.getByText(t.bulkUndone(before)).waitFor()
    expect(await waiting()).toBe(before)
  })

  test('after a restart the images come back, and so does the stream', async () => {
    await visit('queue?lot=B')
    await look(page)
    node.kill('SIGKILL')
    await once(node, 'exit')
    await page.locator('.item').nth(6).click()
    await page.getByText(t.unreadableNext).waitFor()
    await page.getByText(t.awayNext).waitFor()
    await startNode()
    await page.getByText(t.lastGood).waitFor()
    await imagesLoaded()
    await inspect(4000, [bad[0]], '--lot', 'B', '--recipe', 'other', '--new-product')
    await page.getByText(t.arrived(1)).waitFor()
    await until(() => page.locator('.live').textContent()).toBe(t.live)
  })

  test("without any good image the part has the whole width, and an operator reads no engineer's advice", async () => {
    const { detail } = (await listed({ address }, 'serial=SN-4000')).results[0].judgements[0]
    await visit('results?serial=SN-4000')
    await page.getByText(t.forEngineers).click()
    await page.getByText(detail).waitFor()
    await page.route('**/v1/me', (r) =>
      r.fulfill({ json: { name: 'Anna', role: 'reviewer', lines: [] } }),
    )
    await page.reload()
    await look(page)
    await page.getByText(t.causes.setup).waitFor()
    await until(() => page.locator('.pane').count()).toBe(1)
    expect(await page.textContent('body')).not.toContain(detail)
    await check('alone')
  })

  test('an operator passes only what was shown', async () => {
    const before = await waiting()
    await visit('queue?layout=grid')
    await button(t.selectAll).click()
    await button(t.bulk.judged_good).click()
    await page.getByText(t.notShownOperator).waitFor()
    expect(await button(t.record).count()).toBe(0)
    await button(t.cancel).click()
    await button(/Select shown/).click()
    const onScreen = await page
      .locator('.partcard')
      .evaluateAll((all) => all.filter((e) => e.getBoundingClientRect().top < innerHeight).length)
    await button(t.bulk.judged_good).click()
    await button(t.record).click()
    await page.getByText(/Recorded for [1-9]/).waitFor()
    expect(before - (await waiting())).toBeLessThanOrEqual(onScreen)
    await page.setViewportSize({ width: 390, height: 844 })
    await check('grid-phone')
  })

  test('5,766 waiting parts are decided as one, and undone as one', async () => {
    const many = 5766,
      before = await waiting(),
      file = join(dir, 'small.png')
    await page.screenshot({ path: file, clip: { x: 0, y: 0, width: 32, height: 32 } })
    await page.setViewportSize({ width: 1280, height: 860 })
    await visit('queue?lot=C&layout=grid')
    await inspect(
      5000,
      [file],
      '--lot',
      'C',
      '--recipe',
      'other',
      '--new-product',
      '--no-serial',
      '--loop',
      `${many}`,
      '--quiet',
    )
    await until(() => page.getByTestId('count-queue').textContent()).toBe(`${many}`)
    await button(t.selectAll).click()
    await button(t.bulk.judged_bad).click()
    for (const [name, says, left] of [
      [t.record, t.bulkDone(many, 0), 0],
      [/Undo/, t.bulkUndone(many), many],
    ] as const) {
      const began = performance.now()
      await button(name).click()
      await page.getByText(says).waitFor()
      console.log(`${says} ${((performance.now() - began) / 1000).toFixed(1)} s`)
      expect(await waiting()).toBe(before + left)
      await until(() => page.getByTestId('count-queue').textContent()).toBe(`${left}`)
    }
  })
})
