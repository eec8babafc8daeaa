// A demo's node with boards on it, and a browser that looks at its page.
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import {
  chromium,
  type Browser,
  type BrowserContext,
  type BrowserContextOptions,
  type Page,
  type Route,
} from 'playwright-core'
import { vi } from 'vitest'
import { quiet } from '../src/scanner.ts'
import { dwell } from '../src/sight.ts'
import type { ListResults } from '../src/wire.ts'

/** For what hangs: a busy machine is slow, and that is no fault. Milliseconds. */
export const patience = Number(process.env.REVIEW_PATIENCE ?? 15 * 60_000)

// A test outlasts each of its waits, so that the error names the line that hangs.
vi.setConfig({ testTimeout: 2 * patience, hookTimeout: 2 * patience })

/** Up to so many milliseconds are added to some of the page's requests, to bring out what depends on their order. */
const jitter = Number(process.env.REVIEW_JITTER ?? 0)

/** A file that is run by its name is run at full size. */
export const full = !!process.env.REVIEW_FULL

/** The noun of the demo's recipe. */
export const board = { en: 'board', 'zh-CN': '板' }

export interface Demo {
  address: string
  /** Where cameras and assay reach the node. */
  grpc: string
  dir: string
  browser: Browser
  /** The planted defects of each serial, by class. */
  truth: Map<string, Map<string, number>>
  end(): Promise<void>
}

export async function startBrowser(): Promise<Browser> {
  // The headless shell is the same engine without the browser's own windows, which each new context would have to draw.
  const executablePath =
    process.env.CHROMIUM ??
    ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
      .flatMap((name) => (process.env.PATH ?? '').split(delimiter).map((d) => join(d, name)))
      .find(existsSync)
  if (!executablePath)
    throw new Error(
      'no Chromium on PATH: run "scripts/setup.sh tests", or name a Chromium in the variable CHROMIUM',
    )
  return chromium.launch({
    executablePath,
    timeout: patience,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  })
}

/** The environment of a node that does not measure its model at the start, which takes seconds. */
export const unmeasured: NodeJS.ProcessEnv = { ...process.env, ASSAYD_INFERENCE__MEASURE: '0' }

/** A faulty line stops after its boards. The other goes on, with a simulated operator. */
export async function startDemo(boards: number, env = unmeasured, faulty = true): Promise<Demo> {
  if (!existsSync('../bin/assay')) throw new Error('bin/assay is missing: run scripts/build.sh')
  const browser = await startBrowser()
  const dir = mkdtempSync(join(tmpdir(), 'assay-page-'))
  const demo = spawn(
    '../bin/assay',
    ['demo', `--faulty=${faulty}`, '--dir', dir, '--boards', `${boards}`, '--stay', '86400'],
    { env, stdio: ['ignore', 'pipe', 'pipe'] },
  )
  let said = ''
  const address = await new Promise<string>((found, failed) => {
    demo.stderr.on('data', (more: Buffer) => {
      said += more.toString()
    })
    demo.stdout.on('data', (more: Buffer) => {
      said += more.toString()
      const page = /^ *(http:\/\/\S+\/)$/m.exec(said)
      if (page) found(page[1])
    })
    demo.on('exit', (code) =>
      failed(new Error(`the demo ended with ${code} and named no page:\n${said}`)),
    )
    setTimeout(() => failed(new Error(`the demo named no page:\n${said}`)), patience).unref()
  })
  if (faulty) await imagesWritten({ address })
  return {
    address,
    browser,
    dir,
    grpc: /^A node is up at (\S+):/m.exec(said)![1],
    truth: new Map(
      [...said.matchAll(/^(DEMO-\d+) .* {2}(\S.*)$/gm)].map(([, serial, planted]) => [
        serial,
        counted(planted),
      ]),
    ),
    async end() {
      await browser.close()
      if (demo.exitCode === null) {
        const ended = new Promise((done) => demo.once('exit', done))
        demo.kill('SIGTERM')
        await ended
      }
      rmSync(dir, { recursive: true, force: true })
    },
  }
}

/** "2 short, 1 open", as the demo writes it. */
const counted = (text: string) =>
  new Map([...text.matchAll(/(\d+) ([\w-]+)/g)].map((m) => [m[2], Number(m[1])] as const))

/** A browser profile that has never been here. */
export async function newContext(
  browser: Browser,
  options: BrowserContextOptions,
): Promise<BrowserContext> {
  const context = await browser.newContext(options)
  context.setDefaultTimeout(patience)
  if (jitter) {
    await context.addInitScript((most) => {
      const send = fetch,
        pause = () =>
          Math.random() < 0.3 && new Promise((go) => setTimeout(go, Math.random() * most))
      window.fetch = async (...request) => {
        await pause()
        return send(...request).finally(pause)
      }
    }, jitter)
  }
  return context
}

/** A page in a new context. With a name, somebody has already said who decides. */
export async function newPage(
  demo: Pick<Demo, 'browser'>,
  name = '',
  options: BrowserContextOptions = {},
): Promise<Page> {
  const context = await newContext(demo.browser, {
    viewport: { width: 1280, height: 1024 },
    ...options,
  })
  if (name)
    await context.addInitScript(
      (who) => localStorage.setItem('assay.operator', `${Date.now()} ${who}`),
      name,
    )
  // A context that is closed leaves its claim behind. The same person's next page takes it over.
  await context.addInitScript(() => {
    if (location.host) sessionStorage.setItem('assay.client', 'test')
  })
  return context.newPage()
}

/** Holds back the next request that matches. Returns the function that waits for it. */
export async function hold(page: Page, url: string): Promise<() => Promise<Route>> {
  let caught!: (r: Route) => void
  const held = new Promise<Route>((found) => {
    caught = found
  })
  await page.route(url, caught, { times: 1 })
  return () => held
}

export const listed = async (demo: Pick<Demo, 'address'>, query: string) =>
  (await (await fetch(`${demo.address}v1/results?${query}`)).json()) as ListResults

/** A node writes images after its verdicts. A result that a test copied before that would lack its image for ever. */
export const imagesWritten = (demo: Pick<Demo, 'address'>) =>
  vi.waitUntil(
    async () =>
      (await listed(demo, '')).results.every((r) => r.image?.state !== 'IMAGE_STATE_PENDING'),
    { timeout: patience, interval: 300 },
  )

/** Waits, by the page's own clock, until its picture has been on the screen for long enough to decide. */
export const look = (page: Page) =>
  page.waitForFunction((dwell) => {
    const { picture, since } = document.querySelector('footer')?.dataset ?? {}
    return (
      picture !== 'loading' &&
      performance.now() > Number(since) + dwell + 20 &&
      !!document.querySelector('.me')
    )
  }, dwell)

/** Returns when a key that was held back has had its effect: timers run in order, however busy the machine is. */
export const settle = (page: Page) =>
  page.evaluate(
    (ms) => new Promise((done) => setTimeout(() => requestAnimationFrame(done), ms)),
    quiet + 20,
  )

/** Presses keys as a person does: each after a look, and alone. */
export async function press(page: Page, ...keys: string[]): Promise<void> {
  for (const key of keys) {
    await look(page)
    await page.keyboard.press(key)
    await settle(page)
  }
}
