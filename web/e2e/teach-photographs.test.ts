// Teaching with real images and logins. It is slow, so it runs only by name: scripts/web.sh e2e teach.
// INSPECTION_DATA names the folder with teach/solar_mono.
// REVIEW_FINE=DIR teaches grade fine, with the backbone that `make fine MODELS=DIR` wrote.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { productTexts } from '../src/products/text.ts'
import type { ListResults } from '../src/wire.ts'
import { full, newPage, patience, press, startBrowser } from './demo.ts'
import { drop, startNode, submit } from './teaching.ts'

const { INSPECTION_DATA: data, REVIEW_FINE: fine, REVIEW_SCREENSHOTS: screenshots } = process.env
const p = productTexts.en,
  slow = { timeout: patience },
  password = 'correct horse'

/** Every nth image from the first on: neighbours are cells of one module. */
function cells(kind: string, first: number, nth: number): string[] {
  const folder = resolve('..', data!, 'teach/solar_mono', kind)
  return readdirSync(folder)
    .sort()
    .filter((_, i) => i % nth === first)
    .map((f) => join(folder, f))
}

test.skipIf(!data || !full)(
  'an engineer teaches from photographs, and a reviewer’s false calls are learned',
  { timeout: 3 * patience },
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'assay-teach-')),
      control = ['--addr', `unix:${dir}/data/control.sock`]
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }))
    const node = await startNode(
      dir,
      'access.require=always',
      ...(fine ? [`models.dir=${resolve('..', fine)}`] : []),
    )
    onTestFinished(node.stop)
    const browser = await startBrowser(),
      address = `https://${node.http}/`
    onTestFinished(() => browser.close())
    const login = async (name: string, role: string) => {
      execFileSync('../bin/assay', [...control, 'users', 'add', name, '--role', role], {
        input: `${password}\n`,
        stdio: 'pipe',
      })
      const page = await newPage({ browser }, '', {
        ignoreHTTPSErrors: true,
        viewport: { width: 1440, height: 900 },
      })
      await page.goto(`${address}?lang=en`)
      await page.getByPlaceholder('Name').fill(name)
      await page.getByPlaceholder('Password').fill(password)
      await page.keyboard.press('Enter')
      await page.locator('button.me').waitFor()
      return page
    }
    const eve = await login('eve', 'engineer'),
      serial = (file: string) => basename(file, '.png')
    const results = async (query: string) =>
      ((await (await eve.request.get(`${address}v1/results?${query}`)).json()) as ListResults)
        .results
    /** Returns the files that the model calls. They go one by one: their order decides which ones are held out. */
    const called = async (files: string[]) => {
      const calls: string[] = []
      for (const f of files) {
        const sent = spawnSync(
          '../bin/assay',
          [...control, 'stream', '--recipe', 'cell', '--budget', '10m', f],
          { encoding: 'utf8', ...slow },
        )
        expect(sent.status, sent.stderr).toBe(0)
        const { verdict } = (await results(`serial=${serial(f)}`))[0].judgements[0]
        expect(verdict).toMatch(/PASS|REVIEW/)
        if (verdict !== 'VERDICT_PASS') calls.push(f)
      }
      return calls
    }

    await eve.getByRole('link', { name: p.products }).click()
    await eve.getByLabel(p.name).fill('cell')
    await eve.getByLabel(p.grade).selectOption(fine ? 'fine' : 'standard')
    await drop(eve, cells('train/good', 0, 2).slice(0, 20)) // of the first modules only: later ones give false calls
    await submit(eve, p.check)
    await submit(eve, new RegExp(`${p.create}|${p.createAnyway}`))
    await eve.getByText(p.unlike).waitFor()

    const defects = await called(cells('test/defect', 0, 25)),
      falseCalls = await called(cells('train/good', 1, 2).slice(20))
    expect(Math.min(defects.length, falseCalls.length)).toBeGreaterThan(1)
    const anna = await login('anna', 'reviewer')
    expect(
      (await anna.request.post(`${address}v1/products/cell/learn`, { data: {} })).status(),
    ).toBe(403)
    for (let left; (left = await results('open=true')).length;) {
      const shown = /cell\d{4}/.exec((await anna.locator('.stage .tag').first().textContent())!)![0]
      const before = left.find((r) => r.frame?.serial === shown)!
      await press(anna, defects.map(serial).includes(shown) ? 'KeyD' : 'KeyF')
      await expect
        .poll(async () => (await results(`serial=${shown}`))[0].dispositions.length, slow)
        .toBeGreaterThan(before.dispositions.length)
    }
    await anna.close()

    expect(await submit(eve, p.learn)).toContain('"better"')
    const next = await called(cells('train/good', 0, 2).slice(20)) // neither learned nor compared on
    if (screenshots) await eve.screenshot({ path: `${screenshots}/photographs.png` })
    await submit(eve, p.activate('2'))
    const still = await called(next)
    console.log(
      `${falseCalls.length} false calls marked; of the next ${next.length}, version 2 passes ${next.length - still.length}`,
    )
    expect(still.length).toBeLessThan(next.length)
    expect(await called(defects)).toEqual(defects)
    const manifest = readFileSync(join(dir, 'data/models/cell/2/model.yaml'), 'utf8')
    expect(manifest).toMatch(/by: eve.*operators: \[anna\]/s)
    expect(manifest.includes('grade fine')).toBe(Boolean(fine))
  },
)
