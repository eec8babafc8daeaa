// Every view of the page, in both languages and themes: it says what is so and what to do next, axe finds nothing, and
// what is pressed is large enough for a finger. The node behind it is a demo's; the tests change what it answers.
import type { Page, Route } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { texts, textsFor, type Language, type Text } from '../src/text.ts'
import type { Result } from '../src/wire.ts'
import { audit } from './audit.ts'
import {
  board,
  hold,
  listed,
  look,
  newPage,
  patience,
  press as pressKeys,
  startDemo,
  type Demo,
} from './demo.ts'

let demo: Demo, boards: Result[]
beforeAll(async () => {
  demo = await startDemo(8)
  boards = (await listed(demo, 'open=true&ascending=true')).results
})
afterAll(() => demo?.end())

const json = (r: Route, body: unknown, status = 200) => r.fulfill({ status, json: body })

/** The node answers with these boards, wherever it is asked for results. */
async function answers(page: Page, results: Result[], left = results.length): Promise<void> {
  await page.route(/\/v1\/results\?/, (r) => json(r, { results, nextPageToken: '', left }))
  await page.route(/\/v1\/results\/\w+$/, (r) =>
    json(r, { result: results.find((b) => r.request().url().endsWith(b.id)) }),
  )
}

/** The node's stream sends these events, at each attempt to connect. */
const streams = (page: Page, event: string, all: unknown[]) =>
  page.route('**/v1/results/watch?*', (r) =>
    r.fulfill({
      contentType: 'text/event-stream',
      body: all.map((data) => `id: 1\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`).join(''),
    }),
  )

async function notReady(page: Page, reasons: string[]): Promise<void> {
  await page.route('**/readyz', (r) => json(r, { ready: false, reasons }, 503))
  await streams(page, 'health', [{ ready: false, reasons }])
}
const changed = (change: (r: Result) => void) =>
  boards.map((b) => {
    const c = structuredClone(b)
    change(c)
    return c
  })
const picture =
  (state: string, format = 'IMAGE_FORMAT_PNG') =>
  (p: Page) =>
    answers(
      p,
      changed((r) => Object.assign(r.image!, { state, format })),
    )

interface View {
  name: string
  /** What the node answers. */
  node?(page: Page): Promise<unknown>
  /** What the operator does there. */
  act?(page: Page): Promise<unknown>
  /** No recipe gives its noun. */
  plain?: boolean
  says?(t: Text): string[]
}

/** A picture of one white pixel. */
const white = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGP4DwABAQEANl9ngAAAAABJRU5ErkJggg==',
  'base64',
)

const withHeatmap = (r: Result) => {
  for (const j of r.judgements)
    Object.assign(j, {
      heatmap: { area: { x1: 0, y1: 0, x2: r.image!.width, y2: r.image!.height } },
    })
}

/** Draws a box in the middle of the board. */
async function drawBox(p: Page): Promise<void> {
  const { x, y, width, height } = (await p.locator('.pane').first().boundingBox())!
  await pressKeys(p, 'KeyE')
  await p.locator('.drawing').waitFor()
  await p.mouse.move(x + width / 3, y + height / 3)
  await p.mouse.down()
  await p.mouse.move(x + width / 2, y + height / 2)
  await p.mouse.up()
}

const press =
  (...keys: string[]) =>
  (p: Page) =>
    pressKeys(p, ...keys)

const withEscape = () =>
  changed((r) => {
    r.dispositions = [
      {
        id: 'w',
        kind: 'escape',
        judgement: 0,
        defectId: 0,
        operator: 'Anna',
        comment: 'under the clamp',
        at: null,
        of: '',
        class: '',
        code: '',
        box: null,
      },
    ]
  })

const views: View[] = [
  { name: 'a board', says: (t) => [t.false_call, t.real] },
  {
    name: 'the whole board with difference and light',
    act: press('Digit0', 'KeyX', 'KeyL'),
    says: (t) => [t.brightness],
  },
  { name: 'all keys', act: press('?'), says: (t) => [t.kUndo] },
  { name: 'a note', act: press('KeyN'), says: (t) => [t.noteHow] },
  {
    name: 'the nodes',
    async act(p) {
      await p.locator('.live').click()
      await p.locator('dialog summary').click()
    },
    says: (t) => [t.nodeWaiting, 'node-2', '12 ms', 'bring its files there'],
    node: (p) =>
      p.route('**/v1/members', (r) =>
        json(r, {
          members: [
            {
              name: 'node-2',
              version: '1',
              draining: false,
              load: { waiting: 3, inFlight: 4, threads: 2, wait: '0.012s' },
            },
            { name: 'node-3', version: '1', draining: true, load: null },
          ],
          warnings: [],
          differences: ['recipe a is not on node-3: bring its files there'],
        }),
      ),
  },
  {
    name: 'a stranger',
    node: (p) =>
      p.route('**/v1/me', (r) => json(r, { code: 16, message: 'no valid credential' }, 401)),
    says: (t) => [t.loginWhy],
  },
  {
    name: 'who is logged in',
    node: (p) =>
      p.route('**/v1/me', (r) => json(r, { name: 'anna', role: 'reviewer', lines: ['L3'] })),
    act: (p) => p.locator('.me').click(),
    says: (t) => [t.loggedIn('L3')],
  },
  { name: 'who decides', act: (p) => p.locator('.me').click(), says: (t) => [t.whoWhy] },
  { name: 'a key that means nothing here', act: press('KeyH'), says: (t) => [t.noHeatmap] },
  { name: 'a defect that was missed', act: drawBox, says: (t) => [t.whatIsIt, t.otherClass] },
  {
    name: 'the same place on the last boards',
    says: (t) => [t.samePlace, t.ofSerial],
    node: (p) =>
      answers(
        p,
        changed((r) => {
          Object.assign(r.frame!, { serial: 'again', reference: boards[0].frame!.reference })
        }),
      ),
  },
  {
    name: 'masks and a heatmap',
    async node(p) {
      await p.route('**/heatmap', (r) => r.fulfill({ contentType: 'image/png', body: white }))
      await answers(
        p,
        changed((r) => {
          const { width, height } = r.image!
          withHeatmap(r)
          for (const d of r.judgements[0].defects) d.mask = { width, height, counts: '0?' }
        }),
      )
    },
    async act(p) {
      await press('Digit0', 'KeyH', 'KeyL')(p)
      await p.locator('.mask').first().waitFor({ state: 'attached' })
      await p.locator('.heatmap').waitFor()
    },
    says: (t) => [t.heatmap],
  },
  { name: 'nothing to do', node: (p) => answers(p, []), says: (t) => [t.idle, t.idleNext] },
  {
    name: 'a board without defects',
    plain: true,
    node: (p) =>
      answers(
        p,
        changed((r) => {
          r.judgements = []
          r.announced = []
        }),
      ),
    act: press('KeyF'),
    says: (t) => [t.noDefects, t.noCall],
  },
  {
    name: 'a picture that is being written',
    node: picture('IMAGE_STATE_PENDING'),
    says: (t) => [t.pending, t.pendingNext],
  },
  {
    name: 'a picture that was given up',
    node: picture('IMAGE_STATE_SHED'),
    says: (t) => [t.shed, t.shedNext],
  },
  {
    name: 'a picture that is lost',
    node: picture('IMAGE_STATE_LOST'),
    says: (t) => [t.lost, t.lostNext],
  },
  {
    name: 'a picture that browsers cannot read',
    node: picture('IMAGE_STATE_KEPT', 'IMAGE_FORMAT_RAW'),
    act: (p) =>
      p.waitForFunction(
        () =>
          document.querySelector<HTMLElement>('.pic')?.dataset.source?.endsWith('/view') &&
          document.querySelector<HTMLImageElement>('.pic img')?.complete,
      ),
  },
  {
    name: 'a picture that does not come',
    node: (p) => p.route('**/image', (r) => r.abort()),
    says: (t) => [t.unreadable, t.unreadableNext],
  },
  {
    name: 'a node that does not judge',
    node: (p) => notReady(p, ['draining']),
    act: (p) => p.locator('.banner summary').click(),
    says: (t) => [t.notReadyLong, 'draining', t.notReadyNext],
  },
  {
    name: 'a node that is gone, with a word on its way',
    says: (t) => [t.awayNext, t.sending(1)],
    async act(p) {
      await look(p)
      await p.context().setOffline(true)
      await pressKeys(p, 'KeyF')
    },
  },
  {
    name: 'a word that the node refuses',
    act: press('KeyF'),
    says: (t) => [t.refused(1), 'no such defect', t.again],
    node: (p) => p.route('**/dispositions', (r) => json(r, { message: 'no such defect' }, 400)),
  },
  {
    name: 'conflict: overruling',
    node: (p) => answers(p, withEscape()),
    act: press('Shift+KeyF'),
    says: (t) => [t.overrule, t.keepTheirs],
  },
  {
    name: 'conflict: a stale decision',
    act: press('KeyF'),
    says: (t) => [t.stale, t.staleNext],
    async node(p) {
      await answers(p, withEscape())
      await p.route('**/dispositions', (r) => json(r, { message: 'stale' }, 412))
    },
  },
  {
    name: 'conflict: unsent decisions at a logout',
    says: (t) => [t.unsent(1), t.ofOther(1, 'Wang')],
    async node(p) {
      await p.route('**/v1/me', (r) => json(r, { name: 'anna', role: 'reviewer', lines: [] }))
      await p.addInitScript(() =>
        localStorage.setItem(
          'assay.word.1',
          JSON.stringify({ id: '1', board: 'b', operator: 'Wang', words: [{ kind: 'real' }] }),
        ),
      )
    },
    async act(p) {
      await pressKeys(p, 'KeyF')
      await p.locator('.me').click()
    },
  },
  {
    name: 'the grid',
    says: (t) => [t.bulkMeans],
    async act(p) {
      await p.locator('.finder > [aria-pressed]').click()
      await p.locator('.bulk .plain').first().click()
      await p.locator('.bulk .f').click()
    },
  },
  // Behind a proxy that lets no stream through, the page lists again.
  {
    name: 'new boards',
    says: (t) => [t.arrived(2)],
    node: (p) => p.route('**/v1/results/watch?*', (r) => r.abort()),
    async act(p) {
      await answers(p, [
        ...changed(() => {}),
        ...changed((r) => {
          r.id += 'x'
        }).slice(0, 2),
      ])
    },
  },
]

// Two looks at each view are enough for both languages and both themes: no colour depends on the language.
test.each(views)('$name', async (view) => {
  const found: string[] = []
  for (const [language, theme] of [
    ['en', 'dark'],
    ['zh', 'light'],
  ] satisfies [Language, string][]) {
    const page = await newPage(demo, 'Li Na')
    await page.route('**/dispositions', (r) => r.abort()) // these tests say nothing to the node
    await view.node?.(page)
    await page.goto(`${demo.address}?theme=${theme}&lang=${language}`)
    await page.locator('.def, .idle h1, .strip p').first().waitFor()
    await view.act?.(page)
    for (const words of view.says?.(textsFor(language, view.plain ? {} : board)) ?? [])
      await page.getByText(words).first().waitFor()
    if (process.env.REVIEW_SCREENSHOTS)
      await page.screenshot({
        path: `${process.env.REVIEW_SCREENSHOTS}/${view.name} ${language}.png`,
      })
    found.push(...(await audit(page)).map((fault) => `${language}, ${theme}: ${fault}`))
    await page.context().close()
  }
  expect(found.join('\n')).toBe('')
})

test('a picture that was given up since the list came says so', async () => {
  const page = await newPage(demo, 'Li Na')
  await page.route(/\/v1\/results\/\w+$/, (r) =>
    json(r, {
      result: changed((b) => {
        b.image!.state = 'IMAGE_STATE_SHED'
      }).find((b) => r.request().url().endsWith(b.id)),
    }),
  )
  await page.route('**/image', (r) => json(r, { message: 'gone' }, 410))
  await page.goto(`${demo.address}?lang=en`)
  await page.getByText(texts.en.shed).waitFor()
  await page.context().close()
})

/** Gives the page a function that opens its stream anew, and tells the components before it returns. */
const reconnectable = (page: Page) =>
  page.addInitScript(() => {
    let stream: EventSource
    window.EventSource = class extends EventSource {
      constructor(url: string | URL) {
        super(url)
        stream = this
      }
    }
    window.reconnect = () => {
      stream.dispatchEvent(new Event('open'))
      dispatchEvent(new Event('visibilitychange'))
    }
  })
declare global {
  interface Window {
    reconnect(): void
  }
}

test('an image that fails just as the stream opens is fetched again', async () => {
  const page = await newPage(demo, 'Li Na')
  await reconnectable(page)
  await answers(page, boards.slice(-1))
  const request = await hold(page, '**/image')
  await page.goto(`${demo.address}?lang=en#results?id=${boards.at(-1)!.id}`, {
    waitUntil: 'commit',
  })
  await page
    .locator('.pic img')
    .first()
    .evaluate((image) => image.addEventListener('error', window.reconnect))
  await (await request()).abort()
  await page.locator('footer[data-picture=drawn]').waitFor()
  await page.context().close()
})

test('a heatmap that was asked for before the stream opened, and fails after it, is fetched again', async () => {
  const page = await newPage(demo, 'Li Na')
  await reconnectable(page)
  await answers(page, changed(withHeatmap).slice(-1))
  await page.route('**/heatmap', (r) => r.fulfill({ contentType: 'image/png', body: white }))
  const request = await hold(page, '**/heatmap')
  await page.goto(`${demo.address}?lang=en#results?id=${boards.at(-1)!.id}`)
  await pressKeys(page, 'KeyH')
  const first = await request()
  await page.evaluate(() => window.reconnect())
  await first.abort()
  await page.locator('.heatmap[width="1"]').waitFor()
  await page.context().close()
})

test('all of it works by touch', async () => {
  const page = await newPage(demo, 'Li Na', { hasTouch: true })
  const said: string[] = []
  await page.route('**/dispositions', (r) => {
    said.push(
      ...(r.request().postDataJSON() as { words: { kind: string }[] }).words.map((w) => w.kind),
    )
    return r.abort()
  })
  await page.goto(`${demo.address}?lang=en`)
  await page.locator('.def').nth(1).tap()
  await page.locator('.def[aria-current=true]:nth-child(2)').waitFor()
  await look(page)
  await page.getByRole('button', { name: 'F False call' }).tap()
  await expect.poll(() => said[0], { timeout: patience }).toBe('false_call')
  await page.locator('.item').nth(2).tap()
  await page.locator('.item').nth(2).and(page.locator('[aria-current=true]')).waitFor()
  await page.context().close()
})

/** A hundred ways to be read as markup, if anything here read it. Each would only leave a mark on our own page. */
const payloads = [
  '',
  '"',
  "'",
  '">',
  "'>",
  '</span>',
  '</text></svg>',
  '</script>',
  '&lt;',
  '{{',
].flatMap((before) =>
  [
    '<b data-marked>x</b>',
    '<img data-marked src=x>',
    '<svg data-marked></svg>',
    '<i data-marked onclick="marked=1">x</i>',
    '<a data-marked href="#">x</a>',
    '<p data-marked>',
    '<input data-marked>',
    '<style data-marked></style>',
    '<img data-marked src=x onerror="marked=1">',
    '<script data-marked>marked=1</script>',
  ].map((tag) => before + tag),
)

test('text from outside never becomes markup', async () => {
  expect(new Set(payloads).size).toBe(100)
  const page = await newPage(demo, 'Li Na')
  await answers(
    page,
    payloads.map((text, i) => {
      const r = structuredClone(boards[i % boards.length])
      Object.assign(r, { id: `${i}`, received: new Date(1e12 + i * 1000).toISOString() })
      Object.assign(r.frame!, { serial: text, lot: text, workOrder: text })
      Object.assign(r.key!, { line: text, station: text })
      for (const j of r.judgements) {
        Object.assign(j, { detail: text })
        for (const d of j.defects)
          Object.assign(d, { class: text, code: text, region: text, unit: text })
      }
      r.dispositions = [
        {
          id: 'w',
          kind: 'real',
          judgement: 0,
          defectId: r.judgements[0].defects[0].id,
          operator: text,
          comment: text,
          at: null,
          of: '',
          class: text,
          code: '',
          box: null,
        },
      ]
      return r
    }),
  )
  await page.route('**/recipes/*/revisions/*', async (r) =>
    json(r, {
      recipe: {
        references: [],
        pxPerMm: {},
        classes: Object.fromEntries(
          payloads.map((text) => [text, { reviewAt: 0.3, rejectAt: 0.5, labels: { en: text } }]),
        ),
      },
    }),
  )
  await notReady(page, payloads)
  await page.goto(`${demo.address}?lang=en`)
  for (const text of payloads) {
    await expect
      .poll(() => page.getByTestId('serial').textContent(), { timeout: patience })
      .toBe(text)
    expect(
      await page.evaluate(
        () => document.querySelectorAll('[data-marked]').length + Number('marked' in window),
      ),
      text,
    ).toBe(0)
    await page.keyboard.press('ArrowDown')
  }
  await page.context().close()
})

test('ten thousand boards are a list of a screenful', async () => {
  const page = await newPage(demo, 'Li Na')
  await answers(
    page,
    Array.from({ length: 10_000 }, (_, i) => ({
      ...boards[i % boards.length],
      id: `${i}`,
      received: new Date(1e12 + i * 1000).toISOString(),
    })),
  )
  await page.goto(`${demo.address}?lang=en`)
  await page.locator('.item').first().waitFor()
  const list = page.locator('.qlist')
  for (let part = 1; part <= 10; part++) {
    await list.evaluate((e, part) => {
      e.scrollTop = (e.scrollHeight * part) / 10
    }, part)
    await page.locator('.item').first().waitFor()
    expect(await page.locator('.item').count()).toBeLessThan(60)
  }
  await page.context().close()
})
