// Replaces responses of the node for one page.
import type { Page } from '@playwright/test'
import type { Disposition, ListResultsResponse, Result } from '../../src/wire.gen.ts'

const whitePixel = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGP4DwABAQEANl9ngAAAAABJRU5ErkJggg==',
  'base64',
)

export async function mockJson(page: Page, url: string, json: unknown, status = 200) {
  await page.route(url, (route) => route.fulfill({ status, json }))
}

/** Answers requests for a single result from these. */
export async function mockSingleResults(page: Page, results: Result[]): Promise<void> {
  await page.route(/\/v1\/results\/\w+$/, (route) => {
    const result = results.find(({ id }) => route.request().url().endsWith(`/${id}`))
    return route.fulfill({ json: { result } })
  })
}

/** Answers every request for results with these. */
export async function mockResults(page: Page, results: Result[]): Promise<void> {
  const list: ListResultsResponse = { results, nextPageToken: '', totalSize: results.length }
  await page.route(/\/v1\/results\?/, (route) => route.fulfill({ json: list }))
  await mockSingleResults(page, results)
}

/** Has the node report that it is not ready, in its probe and in its event stream. */
export async function mockNotReady(page: Page, reasons: string[]): Promise<void> {
  const health = { ready: false, reasons }
  const body = `id: 1\nevent: health\ndata: ${JSON.stringify(health)}\n\n`
  await mockJson(page, '**/readyz', health, 503)
  await page.route('**/v1/results/watch?*', (route) =>
    route.fulfill({ contentType: 'text/event-stream', body }),
  )
}

/** Gives the results a heatmap, and serves it as a single pixel. */
export async function mockHeatmaps(page: Page, results: Result[]): Promise<void> {
  for (const { image, judgements } of results) {
    const area = { x1: 0, y1: 0, x2: image.width, y2: image.height }
    for (const judgement of judgements) Object.assign(judgement, { heatmap: { area } })
  }
  await page.route('**/heatmap', (route) =>
    route.fulfill({ contentType: 'image/png', body: whitePixel }),
  )
  await mockResults(page, results)
}

/** Returns so many copies of the results, each with its own id and time. */
export function repeatResults(results: Result[], count: number): Result[] {
  return Array.from({ length: count }, (_, index) => ({
    ...results[index % results.length],
    id: `${index}`,
    received: new Date(1e12 + index * 1000).toISOString(),
  }))
}

export function disposition(fields: Partial<Disposition> & Pick<Disposition, 'kind'>): Disposition {
  return {
    id: 'mocked',
    judgement: 0,
    defectId: 0,
    operator: '',
    comment: '',
    at: null,
    withdrawnId: '',
    class: '',
    classNumber: 0,
    code: '',
    box: null,
    blind: false,
    revision: '0',
    bulkId: '',
    ...fields,
  }
}
