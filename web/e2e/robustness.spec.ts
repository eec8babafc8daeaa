// The review page with failing requests, touch input, hostile text and a very long queue.
import type { Page } from '@playwright/test'
import type { Result } from '../src/wire.gen.ts'
import { calledDefects, Kind } from './support/api.ts'
import { expect, test } from './support/fixtures.ts'
import {
  disposition,
  mockHeatmaps,
  mockJson,
  mockNotReady,
  mockResults,
  mockSingleResults,
  repeatResults,
} from './support/mocks.ts'

test.use({ shareNode: true })

declare global {
  interface Window {
    reconnect(): void
  }
}

/** Adds window.reconnect, which simulates a reopened event stream and renders before it returns. */
async function exposeReconnect(page: Page): Promise<void> {
  await page.addInitScript(() => {
    window.EventSource = class extends EventSource {
      constructor(url: string | URL) {
        super(url)
        window.reconnect = () => {
          this.dispatchEvent(new Event('open'))
          window.dispatchEvent(new Event('visibilitychange'))
        }
      }
    }
  })
}

test('an image that was deleted after the list came is reported as deleted', async ({
  node,
  page,
  review,
}) => {
  const results = await node.openResults()
  for (const { image } of results) image.state = 'IMAGE_STATE_SHED'
  await mockSingleResults(page, results)
  await mockJson(page, '**/image', { message: 'gone' }, 410)
  await review.open(node)
  await expect(review.imagePane).toContainText('The image was deleted')
})

test('an image that fails just as the stream opens is fetched again', async ({
  node,
  page,
  review,
}) => {
  const [result] = await node.openResults()
  await exposeReconnect(page)
  await mockResults(page, [result])
  const imageRequest = await review.holdRequest('**/image')
  await review.open(node, { hash: `results?id=${result.id}` })

  await review.imagePane
    .locator('img[src$="/image"]')
    .evaluate((image) => image.addEventListener('error', () => window.reconnect()))
  await (await imageRequest()).abort()
  await review.expectImageDrawn()
})

test('a heatmap that is requested before the stream opens, and fails after it, is fetched again', async ({
  node,
  page,
  review,
}) => {
  const [result] = await node.openResults()
  await exposeReconnect(page)
  await mockHeatmaps(page, [result])
  const heatmapRequest = await review.holdRequest('**/heatmap')
  await review.open(node, { hash: `results?id=${result.id}` })

  await review.press('KeyH')
  const firstAttempt = await heatmapRequest()
  await page.evaluate(() => window.reconnect())
  await firstAttempt.abort()
  await expect(page.getByTestId('heatmap')).toHaveAttribute('width', '1')
})

test.describe('on a touch screen', () => {
  test.use({ hasTouch: true })

  test('taps select a defect, decide it and select a board', async ({ node, page, review }) => {
    await review.blockDecisions()
    await review.open(node)
    await review.defects.nth(1).tap()
    await expect(review.defects.nth(1)).toHaveAttribute('aria-current', 'true')

    await review.waitUntilDecidable()
    const sent = page.waitForRequest('**/dispositions')
    await review.footer.getByRole('button', { name: 'False call' }).tap()
    expect((await sent).postDataJSON()).toMatchObject({ dispositions: [{ kind: Kind.falseCall }] })

    await review.queueItems.nth(2).tap()
    await expect(review.queueItems.nth(2)).toHaveAttribute('aria-current', 'true')
  })
})

// Texts that would become markup if the page did not escape them. Each would only leave a marker.
const prefixes = ['', '"', "'", '">', "'>", '</span>', '</text></svg>', '</script>', '&lt;', '{{']
const tags = [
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
]
const markupTexts = prefixes.flatMap((prefix) => tags.map((tag) => prefix + tag))

/** Returns a copy of a result with the text in every field that comes from outside. */
function withText(original: Result, text: string): Result {
  const result = structuredClone(original)
  Object.assign(result.frame, { serial: text, lot: text, workOrder: text })
  Object.assign(result.key, { line: text, station: text })
  for (const judgement of result.judgements) {
    judgement.detail = text
    for (const defect of judgement.defects) {
      Object.assign(defect, { class: text, code: text, region: text, unit: text })
    }
  }
  const defectId = result.judgements[0].defects[0].id
  result.dispositions = [
    disposition({ kind: Kind.real, defectId, operator: text, comment: text, class: text }),
  ]
  return result
}

test('text from outside never becomes markup', async ({ node, page, review }) => {
  const originals = repeatResults(await node.openResults(), markupTexts.length)
  const results = originals.map((result, index) => withText(result, markupTexts[index]))
  const classes = Object.fromEntries(
    markupTexts.map((text) => [text, { reviewAt: 0.3, rejectAt: 0.5, labels: { en: text } }]),
  )
  const recipe = { references: [], pxPerMm: {}, regions: [], tools: {}, classes }
  await mockResults(page, results)
  await mockJson(page, '**/recipes/*/revisions/*', { recipe })
  await mockNotReady(page, markupTexts)
  await review.open(node)
  await expect(review.serial).toHaveText(markupTexts[0])

  // The loop runs in the page: a hundred traced steps would take several times as long.
  const firstUnescaped = await page.evaluate(async (texts) => {
    const serial = () => document.querySelector('[data-testid=serial]')?.textContent
    const isMarked = () => document.querySelector('[data-marked]') !== null || 'marked' in window
    const arrowDown = { key: 'ArrowDown', code: 'ArrowDown', bubbles: true }
    for (const text of texts) {
      while (serial() !== text && !isMarked()) await new Promise(requestAnimationFrame)
      if (isMarked()) return text
      document.body.dispatchEvent(new KeyboardEvent('keydown', arrowDown))
    }
  }, markupTexts)
  expect(firstUnescaped).toBeUndefined()
})

test('a queue of ten thousand boards renders only a screenful', async ({ node, page, review }) => {
  const results = await node.openResults()
  // One defect each keeps the response, and with it the trace, small.
  for (const result of results) result.judgements[0].defects = calledDefects(result).slice(0, 1)
  await mockResults(page, repeatResults(results, 10_000))
  await review.open(node)
  await expect(review.queueItems.first()).toBeVisible()

  const scroller = review.queue.locator('> div:has(button)')
  for (let tenth = 1; tenth <= 10; tenth++) {
    const previousItem = await review.queueItems.first().elementHandle()
    await scroller.evaluate(
      (list, share) => list.scrollTo(0, share * list.scrollHeight),
      tenth / 10,
    )
    await previousItem!.waitForElementState('hidden')
    await expect(review.queueItems.first()).toBeVisible()
    expect(await review.queueItems.count()).toBeLessThan(60)
  }
})
