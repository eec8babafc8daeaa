// People log in where the node asks who they are: they see their own lines, and no other site acts for them.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { ListResults } from '../src/wire.ts'
import { hold, look, newContext, patience, press, startBrowser, unmeasured } from './demo.ts'

const dir = mkdtempSync(join(tmpdir(), 'assay-access-')),
  data = join(dir, 'data')
const assay = (args: string[], input = '') =>
  execFileSync('../bin/assay', ['--addr', `unix:${data}/control.sock`, ...args], {
    input,
    stdio: 'pipe',
    encoding: 'utf8',
    timeout: patience,
  })
let node: ChildProcess, browser: Browser, address: string

beforeAll(async () => {
  browser = await startBrowser()
  assay(['render', join(dir, 'set'), '--boards', '8', '--products', '1'])
  node = spawn(
    '../bin/assayd',
    [
      'access.require=always',
      'listen.grpc=127.0.0.1:0',
      'listen.http=127.0.0.1:0',
      `node.data_dir=${data}`,
      `recipes.dir=${dir}/set/recipes`,
    ].flatMap((s) => ['--set', s]),
    { env: unmeasured, stdio: ['ignore', 'ignore', 'pipe'] },
  )
  let said = ''
  address = await new Promise<string>((found, failed) => {
    node.stderr!.on('data', (more: Buffer) => {
      said += more.toString()
      const http = /msg="node is up".* http=(\S+)/.exec(said)
      if (http) found(`https://${http[1]}/`)
    })
    node.on('exit', (code) => failed(new Error(`the node ended with ${code}:\n${said}`)))
  })
  await vi.waitFor(() => assay(['status']), { timeout: patience, interval: 500 }) // stream waits only 10 s for the model
  const pictures = readdirSync(join(dir, 'set/images'))
    .filter((f) => f.endsWith('.jpg'))
    .map((f) => join(dir, 'set/images', f))
  for (const line of ['L3', 'L4'])
    assay([
      'stream',
      '--recipe',
      'rendered-detect',
      '--reference',
      'test-p00',
      '--line',
      line,
      ...pictures,
    ])
  for (const name of ['anna', 'li'])
    assay(['users', 'add', name, '--role', 'reviewer', '--line', 'L3'], 'correct horse\n')
})
afterAll(async () => {
  await browser?.close()
  if (node && node.exitCode === null) {
    const ended = new Promise((done) => node.once('exit', done))
    node.kill('SIGTERM')
    await ended
  }
  rmSync(dir, { recursive: true, force: true })
})

/** Waits for the reload that follows: the old page may ask for a password too, in its last moment. */
async function logout(page: Page): Promise<void> {
  await Promise.all([
    page.waitForEvent('load'),
    page.getByRole('button', { name: 'Log out' }).click(),
  ])
  await page.getByPlaceholder('Password').waitFor()
}

test('a person logs in, sees only their line, and logs out', async () => {
  const context = await newContext(browser, { ignoreHTTPSErrors: true })
  const page = await context.newPage(),
    asked = async (path: string, init?: RequestInit) =>
      page.evaluate(
        async ([p, i]) => {
          const r = await fetch(p, i)
          return { status: r.status, text: await r.text() }
        },
        [path, init] as const,
      )
  await page.goto(`${address}?lang=en`)
  await page.getByPlaceholder('Name').fill('anna')
  await page.getByPlaceholder('Password').fill('wrong horse')
  await page.keyboard.press('Enter')
  await page.getByText('Name or password is wrong.').waitFor()
  await page.getByPlaceholder('Password').fill('correct horse')
  await page.keyboard.press('Enter')
  await page.locator('.def').first().waitFor()

  const all = JSON.parse(
    assay(['--json', 'results', '--limit', '100'])
      .split('\n')
      .map((l) => l.trim())
      .filter(Boolean)
      .join(',')
      .replace(/^/, '[')
      .replace(/$/, ']'),
  ) as { id: string; key: { line: string } }[]
  const other = all.find((r) => r.key.line === 'L4')!,
    own = all.find((r) => r.key.line === 'L3')!
  const seen = (JSON.parse((await asked('/v1/results')).text) as ListResults).results
  expect(new Set(seen.map((r) => r.key?.line))).toEqual(new Set(['L3']))
  for (const what of ['', '/image', '/view?width=64']) {
    expect((await asked(`/v1/results/${own.id}${what}`)).status).toBe(200)
    expect((await asked(`/v1/results/${other.id}${what}`)).status).toBe(404)
  }

  // Nobody decides under another name.
  const words = JSON.stringify({
    operator: 'somebody else',
    words: [{ id: 'w1', kind: 'judged_good' }],
  })
  const said = await asked(`/v1/results/${own.id}/dispositions`, { method: 'POST', body: words })
  expect(said.status).toBe(403)

  await page.locator('button.me').click()
  await logout(page)
  expect((await asked(`/v1/results/${own.id}/image`)).status).toBe(401)
  await context.close()
})

test('a refusal from before the login does not ask for the password for good', async () => {
  const context = await newContext(browser, { ignoreHTTPSErrors: true }),
    page = await context.newPage()
  await context.request.post(`${address}v1/login`, {
    data: { name: 'anna', password: 'correct horse' },
  })
  const late = await hold(page, '**/v1/recipes/**')
  await page.goto(`${address}?lang=en`)
  await page.locator('button.me').waitFor()
  const again = await hold(page, '**/v1/me')
  await (await late()).fulfill({ status: 401, json: { message: 'no valid credential' } })
  await page.getByPlaceholder('Password').waitFor()
  await (await again()).continue()
  await page.locator('button.me').waitFor()
  await context.close()
})

test('another site can neither read nor act for who is logged in', async () => {
  const context = await newContext(browser, { ignoreHTTPSErrors: true })
  const login = await context.request.post(`${address}v1/login`, {
    data: { name: 'anna', password: 'correct horse' },
  })
  expect(login.status()).toBe(200)
  // A page of another server on this machine, which the browser lets call the node: the node itself must refuse.
  const elsewhere = createServer((_, r) =>
    r.setHeader('Content-Type', 'text/html').end('<p>elsewhere</p>'),
  ).listen(0, '127.0.0.1')
  await once(elsewhere, 'listening')
  const page = await context.newPage()
  await page.goto(`http://127.0.0.1:${(elsewhere.address() as AddressInfo).port}/`)
  const answered = page.waitForResponse((r) => r.url().endsWith('/v1/logout'))
  await page.evaluate(async (at) => {
    await fetch(`${at}v1/logout`, {
      method: 'POST',
      mode: 'no-cors',
      credentials: 'include',
    }).catch(() => {})
  }, address)
  expect((await answered).status()).toBe(403)
  elsewhere.close()
  expect((await context.request.get(`${address}v1/me`)).status()).toBe(200)
  await context.close()
})

test('a waiting decision outlasts a logout, and is sent by its author alone', async () => {
  const context = await newContext(browser, { ignoreHTTPSErrors: true })
  const page = await context.newPage()
  const login = async (name: string) => {
    await page.getByPlaceholder('Name').fill(name)
    await page.getByPlaceholder('Password').fill('correct horse')
    await page.keyboard.press('Enter')
  }
  const recorded = async () =>
    (
      ((await (await context.request.get(`${address}v1/results`)).json()) as Partial<ListResults>)
        .results ?? []
    )
      .flatMap((r) => r.dispositions.map((d) => `${d.kind} by ${d.operator}`))
      .sort()
  await page.route('**/dispositions', (r) => r.abort())
  await page.goto(`${address}?lang=en`)
  await login('anna')
  await look(page)
  const hers = (await page.getByTestId('serial').textContent())!
  await press(page, 'Shift+KeyD')
  await page.locator('button.me').click()
  await page.getByText('Decisions not recorded yet: 1.').waitFor()
  await logout(page)
  await page.unroute('**/dispositions')

  await login('li')
  await page.getByText('Decisions by anna not recorded yet: 1.').waitFor()
  await page.locator('.item', { hasNotText: hers }).last().click() // which one is offered depends on when claims expire
  await press(page, 'KeyS')
  await expect.poll(recorded, { timeout: patience }).toEqual(['inconclusive by li'])
  await page.locator('button.me').click()
  await logout(page)

  await login('anna')
  await expect
    .poll(recorded, { timeout: patience })
    .toEqual(['inconclusive by li', 'judged_bad by anna'])
  await context.close()
})
