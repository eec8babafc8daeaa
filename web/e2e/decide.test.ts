// An operator's shift on a demo, in a real browser: every board that is not PASS is decided by keyboard, with an undo
// and a reload in between; then nothing is open, and the node has the words that were meant.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { textsFor } from '../src/text.ts'
import type { Result } from '../src/wire.ts'
import { audit } from './audit.ts'
import { board, listed, newPage, patience, press, startDemo, type Demo } from './demo.ts'

let demo: Demo
/** More for figures of a whole shift: REVIEW_BOARDS=200 scripts/web.sh e2e decide. */
const boards = Number(process.env.REVIEW_BOARDS ?? 12)
beforeAll(async () => {
  demo = await startDemo(boards, process.env)
}) // as a user starts it
afterAll(() => demo?.end())

test('a defect that was missed is drawn, named and recorded, and can be taken back', async () => {
  const page = await newPage(demo, 'Li Na')
  await page.goto(`${demo.address}?lang=en`)
  await page.locator('.def[aria-current=true]').waitFor()
  await page.locator('.pic img').first().waitFor()
  await page.locator('.big .track').waitFor() // the recipe has come, which numbers the classes
  const serial = await page.getByTestId('serial').textContent(),
    stored = async () => (await listed(demo, `serial=${serial}`)).results[0]
  const pane = (await page.locator('.pane').first().boundingBox())!,
    x = pane.x + pane.width / 2,
    y = pane.y + pane.height / 2
  await press(page, 'e')
  await page.mouse.move(x - 60, y - 40)
  await page.mouse.down()
  await page.mouse.move(x, y)
  await page.mouse.move(x + 60, y + 40)
  await page.mouse.up()
  await page.getByText('What was missed?').waitFor()
  const name = (await page.locator('.classes button').nth(1).textContent())!
  await press(page, '2')
  await page.locator('.missed').waitFor()
  await page.locator('.words').getByText(name.replace(/^2\s*/, '')).waitFor()

  const r = await stored(),
    word = r.dispositions[0],
    box = word.box!
  expect(word).toMatchObject({ kind: 'escape', operator: 'Li Na' })
  expect(word.class).not.toBe('')
  // The chosen defect lies in the middle of the pane, and so did the box.
  const chosen = [...r.judgements[0].defects.filter((d) => d.called)].sort(
    (a, b) => b.score - a.score,
  )[0].box!
  expect(Math.abs(box.x1 + box.x2 - chosen.x1 - chosen.x2)).toBeLessThan(4)
  expect(Math.abs(box.y1 + box.y2 - chosen.y1 - chosen.y2)).toBeLessThan(4)
  expect((box.x2 - box.x1) / (box.y2 - box.y1)).toBeCloseTo(1.5, 1)

  await press(page, 'u')
  await expect
    .poll(async () => (await stored()).dispositions.map((d) => d.kind), { timeout: patience })
    .toEqual(['escape', 'withdrawn'])
  await page.context().close()
})

test('all boards of the demo are decided by keyboard', async () => {
  const page = await newPage(demo)
  const faults: string[] = []
  page.on('pageerror', (e) => faults.push(e.message))
  page.on('console', (m) => {
    if (m.type() === 'error') faults.push(m.text())
  })

  const total = (await listed(demo, 'open=true')).left
  expect(total).toBeGreaterThan(3)
  await page.goto(`${demo.address}?theme=dark&lang=en`)
  await page.getByLabel('Name or badge').fill('Li Na')
  await page.keyboard.press('Enter')
  await page.locator('.def').first().waitFor()

  const meant = new Map<string, string[]>(),
    began = performance.now()
  for (let board = 0; board < total; board++) {
    await shows(page, 'left', total - board)
    const { serial, words } = await decide(page)
    if (board === 1) {
      // Taken back over the board's edge, after a reload, and said again.
      await shows(page, 'left', total - board - 1)
      await page.reload()
      await shows(page, 'left', total - board - 1)
      await page.waitForFunction(
        () => !Object.keys(localStorage).some((key) => key.startsWith('assay.word.')),
      ) // room for two more
      await press(page, 'u')
      await shows(page, 'left', total - board)
      await shows(page, 'serial', serial)
      await press(page, words.at(-1) === 'real' ? 'd' : 'f')
    }
    meant.set(serial, words)
  }
  await page.getByText('Nothing to decide').waitFor()
  await expect
    .poll(async () => (await listed(demo, 'open=true')).left, { timeout: patience })
    .toBe(0)
  const decisions = [...meant.values()].flat().length,
    seconds = (performance.now() - began) / 1000
  console.log(
    `${total} of ${boards} boards had ${decisions} decisions: ${(keys / decisions).toFixed(2)} keys and ${(seconds / decisions).toFixed(2)} s each, with the shortest look that the page allows`,
  )

  const { results } = await listed(demo, 'page_size=1000')
  for (const r of results.filter((r) => meant.has(r.frame!.serial))) {
    expect(standing(r), r.frame!.serial).toEqual(meant.get(r.frame!.serial))
    expect(r.dispositions.every((d) => d.operator === 'Li Na')).toBe(true)
    expect(r.effective!.verdict).toBe(
      meant.get(r.frame!.serial)!.includes('real') ? 'VERDICT_FAIL' : 'VERDICT_PASS',
    )
  }
  expect(faults).toEqual([])
})

test('a good image clears a failed board only after a repair on the page', async () => {
  const t = textsFor('en', board)
  const [failed] = (await listed(demo, 'verdict=FAIL')).results
  const { serial } = failed.frame!
  const { line, station } = failed.key!
  const query = new URLSearchParams({ serial, line, station })
  const interlock = async () => (await fetch(`${demo.address}v1/interlock?${query}`)).status
  const retest = await measureGood(failed, 'second')
  expect(await interlock()).toBe(409)

  const page = await newPage(demo, 'Li Na', { viewport: { width: 1280, height: 860 } })
  const button = (name: string) => page.getByRole('button', { name, exact: true })
  await page.goto(`${demo.address}?lang=en&theme=dark#results?id=${retest.id}`)
  const link = page.getByRole('link', { name: 'This board does not pass: run 1' })
  expect(await link.getAttribute('href')).toContain(failed.id)

  // The node records the first attempt, and its answer is lost.
  await page.route('**/v1/repairs', (route) => route.fetch().then(() => route.abort()), {
    times: 1,
  })
  await button(t.recordRepair).click()
  await page.getByLabel(t.repairCode).fill('RESOLDER')
  await page.locator('dialog').getByLabel(t.note).fill('U7, pin 3')
  await button(t.record).click()
  await page.getByText(t.repairUnconfirmed).waitFor()
  await auditBothLooks(page, 'repair form')
  await button(t.record).click()
  await page.locator('dialog').waitFor({ state: 'detached' })
  await page.getByText(t.measureAgain).waitFor()
  expect(await page.locator('.repairs li').allTextContents()).toEqual([
    expect.stringMatching(/^RESOLDERLi Na.*pin 3$/),
  ])
  await auditBothLooks(page, 'repaired')
  expect(await interlock()).toBe(409)

  await measureGood(failed, 'third')
  expect(await interlock()).toBe(200)
  await link.waitFor({ state: 'detached' })
  expect(await page.locator('button.repair').count()).toBe(0)
  await page.context().close()
})

/** Sends the template of a result as a new run of its part, and returns the result. */
async function measureGood({ frame, key, judgements }: Result, run: string): Promise<Result> {
  const { serial, view, reference } = frame!
  const { name, revision } = judgements[0].recipe!
  const template = await fetch(
    `${demo.address}v1/recipes/${name}/revisions/${revision}/references/${reference}`,
  )
  const file = join(demo.dir, `${serial}.png`)
  // The node would ignore a copy of a file, and take the same pixels from the same camera for a frozen one.
  writeFileSync(file, Buffer.concat([await template.bytes(), Buffer.from(run)]))
  const { line, station } = key!
  const flags = { addr: demo.grpc, recipe: name, line, station, camera: run, view, reference, run }
  await promisify(execFile)('../bin/assay', [
    'stream',
    ...Object.entries(flags).map(([k, v]) => `--${k}=${v}`),
    file,
  ])
  const [result] = (await listed(demo, `serial=${serial}`)).results
  expect(result.effective!.verdict).toBe('VERDICT_PASS')
  return result
}

/** Audits the page in English on the dark theme, and in Chinese on the light one. */
async function auditBothLooks(page: Page, view: string): Promise<void> {
  for (const language of ['en', 'zh'] as const) {
    const folder = process.env.REVIEW_SCREENSHOTS
    if (folder) await page.screenshot({ path: `${folder}/${view} ${language}.png` })
    expect.soft(await audit(page), `${view}, ${language}`).toEqual([])
    for (const tool of ['theme', 'language'] as const) {
      // also behind a dialog
      await page
        .getByRole('button', { name: textsFor(language)[tool], exact: true })
        .dispatchEvent('click')
    }
  }
}

let keys = 0

const shows = (page: Page, id: string, text: number | string) =>
  expect.poll(() => page.getByTestId(id).textContent(), { timeout: patience }).toBe(`${text}`)

/** Decides the board that is shown by the truth: D for as many defects of a class as were planted, F for the others. */
async function decide(page: Page): Promise<{ serial: string; words: string[] }> {
  const serial = (await page.getByTestId('serial').textContent())!
  const left = new Map(demo.truth.get(serial)),
    classes = await page
      .locator('.def')
      .evaluateAll((all) => all.map((d) => d.getAttribute('data-class')!))
  const words: string[] = []
  for (const [i, name] of classes.entries()) {
    await page.locator(`.def:nth-child(${i + 1})[aria-current=true]`).waitFor()
    const real = (left.get(name) ?? 0) > 0
    left.set(name, (left.get(name) ?? 0) - 1)
    words.push(real ? 'real' : 'false_call')
    // The page runs ahead of a slow node by five words at most: then a key says so, and is pressed again.
    await expect
      .poll(
        async () => {
          await press(page, real ? 'd' : 'f')
          keys++
          return page.getByRole('status').filter({ hasText: 'has not recorded' }).count()
        },
        { timeout: patience },
      )
      .toBe(0)
  }
  return { serial, words }
}

/** The words that count, in the order of the page's strip. */
function standing(r: Result): string[] {
  const gone = new Set(r.dispositions.map((d) => d.of))
  const defects = [...r.judgements[0].defects.filter((d) => d.called)].sort(
    (a, b) => b.score - a.score,
  )
  return defects.map(
    (d) => r.dispositions.find((w) => w.defectId === d.id && !gone.has(w.id))?.kind ?? 'none',
  )
}
