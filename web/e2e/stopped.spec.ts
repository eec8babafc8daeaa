// Each screen must give the interlock's answer. The last station gets only good images, so a screen
// that shows an image's verdict instead would call every part good.
import { readFileSync, writeFileSync } from 'node:fs'
import type { Locator, Page } from '@playwright/test'
import { Kind } from './support/api.ts'
import { auditConsole, axeViolations } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import { addLamp, drawLamp, type Lamp } from './support/lamp.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'
import { unbrokenShift } from './support/shift.ts'

const aoi = { line: 'line-1', station: 'aoi', recipe: 'lamp' }
const press = { line: 'line-1', station: 'press', recipe: 'pressed' }
const last = { line: 'pack', station: 'last', recipe: 'packed', lot: 'L-7' }

/** The parts of the lot, in the order in which they come to the last station, and why each is stopped there. */
const reasons: Record<string, string> = {
  'SN-GOOD-1': '',
  'SN-GOOD-2': '',
  'SN-SUSPECT': 'suspect after a failed challenge at line-1/press',
  'SN-HELD': 'on hold at line-1/aoi',
  'SN-FAILED': 'defect found at line-1/aoi',
}
const serials = Object.keys(reasons)

test.use({
  viewport: { width: 1366, height: 900 },
  nodeSetup: {
    settings: unbrokenShift,
    async prepare(node) {
      await addLamp(node)
      const lamp = readFileSync(node.path('recipes/lamp.yaml'), 'utf8') + 'keep: {pass: all}\n'
      const challenge =
        'challenge: {every: 8h, parts: {CG: {verdict: PASS}, CB: {verdict: FAIL}}}\n'
      // Each station has its own product, because a brightness holds only for one camera.
      writeFileSync(node.path('recipes/packed.yaml'), lamp.replace('lamp', 'packed'))
      writeFileSync(node.path('recipes/pressed.yaml'), lamp.replace('lamp', 'pressed') + challenge)
    },
  },
})

/** The stations, and the people who work at them without this page. */
class Plant {
  constructor(
    private readonly node: AssayNode,
    private readonly page: Page,
  ) {}

  async inspect(place: Record<string, string>, serial: string, kind: Lamp): Promise<void> {
    const url = `${this.node.url}v1/inspect?${new URLSearchParams({ ...place, serial })}`
    const response = await fetch(url, { method: 'POST', body: await drawLamp(this.page, kind) })
    expect(response.status, await response.text()).toBe(200)
  }

  async decideAtAoi(serial: string, kind: string): Promise<void> {
    const [{ id }] = await this.node.results(`serial=${serial}&station=aoi`)
    const dispositions = [{ id: kind, kind }]
    await this.node.post(`v1/results/${id}/dispositions`, { operator: 'Wang Fang', dispositions })
  }

  /** The oracle: the parts of the lot that the last station's interlock refuses now, sorted. */
  async refused(): Promise<string[]> {
    const refused = []
    for (const serial of serials) {
      const query = new URLSearchParams({ line: last.line, station: last.station, serial })
      const { status } = await fetch(`${this.node.url}v1/interlock?${query}`)
      expect([200, 409]).toContain(status)
      if (status === 409) refused.push(serial)
    }
    return refused.sort()
  }

  async produceLot(): Promise<void> {
    await this.node.waitUntilReady()
    await this.inspect(press, 'CG', 'good')
    await this.inspect(press, 'CB', 'bad')
    await this.inspect(press, 'SN-SUSPECT', 'good')
    await this.inspect(aoi, 'SN-HELD', 'bad')
    await this.decideAtAoi('SN-HELD', Kind.inconclusive)
    await this.inspect(aoi, 'SN-FAILED', 'bad')
    for (const serial of serials) await this.inspect(last, serial, 'good')
    // The press fails its challenge only now, after the suspect part has passed the last station.
    await this.inspect(press, 'CG', 'good')
    await this.inspect(press, 'CB', 'good')
    await expect.poll(() => this.refused()).toEqual(['SN-FAILED', 'SN-HELD', 'SN-SUSPECT'])
    await this.node.waitForImages()
  }
}

/** Runs in the page. Reports whether an element or anything in it has the colour of a pass. */
function hasGreen(element: Element): boolean {
  const probe = document.body.appendChild(document.createElement('i'))
  probe.style.color = 'var(--pass)'
  const green = getComputedStyle(probe).color
  probe.remove()
  return [element, ...element.querySelectorAll('*')]
    .map((it) => getComputedStyle(it))
    .some(({ color, backgroundColor }) => color === green || backgroundColor === green)
}

async function expectStopped(part: Locator, reason: string) {
  await expect(part).toContainText(`Stopped: ${reason}`)
  expect(await part.evaluate(hasGreen), 'a stopped part is green').toBe(false)
}

/** Checks a screen that has one entry for each of the parts in `listed`. */
async function expectEntries(entries: Locator, refused: string[], listed = serials) {
  await expect(entries).toHaveCount(listed.length)
  for (const serial of listed) {
    const entry = entries.filter({ hasText: serial })
    const isRefused = refused.includes(serial)
    if (isRefused) await expectStopped(entry, reasons[serial])
    await expect(entry).not.toContainText(isRefused ? 'Pass' : 'Stopped')
  }
}

/** The serials in the file that Export downloads with the criteria that its dialog proposes, sorted. */
async function exportedSerials(review: ReviewPage, table = 'parts'): Promise<string[]> {
  await review.chooseInMenu('Export')
  await review.dialog.getByLabel('Content').selectOption(table)
  await review.dialog.getByLabel('Format').selectOption('ndjson')
  const download = review.page.waitForEvent('download')
  await review.button('Download').click()
  const lines = readFileSync(await (await download).path(), 'utf8').split('\n')
  return lines.flatMap((line) => (line ? JSON.parse(line).serial : [])).sort()
}

test('each screen gives the answer of the interlock', async ({ node, page, review }) => {
  test.slow()
  const plant = new Plant(node, page)
  await plant.produceLot()
  const refused = await plant.refused()
  const free = serials.filter((serial) => !refused.includes(serial))
  const atLast = 'line=pack&station=last'
  const cards = page.locator('.part-card')

  await test.step('the list, its open part, its filter and its export', async () => {
    await review.open(node, { hash: `results?${atLast}` })
    await expectEntries(review.queueItems, refused)
    // This also proves that hasGreen can see green.
    expect(await review.queueItems.filter({ hasText: free[0] }).evaluate(hasGreen)).toBe(true)
    for (const serial of refused) {
      await review.queueItems.filter({ hasText: serial }).click()
      await expect(review.serial).toHaveText(serial)
      await expectStopped(review.details, reasons[serial])
    }
    await auditConsole(review, 'stopped-list')

    for (const [label, listed] of [
      ['Stopped', refused],
      ['Not stopped', free],
    ] as const) {
      await review.button('Filter').click()
      await review.dialog.getByLabel('Interlock').selectOption({ label })
      await review.button('Apply').click()
      await expect(page.getByTitle('Remove filter: Interlock')).toHaveText(`Interlock ${label}`)
      await expectEntries(review.queueItems, refused, listed)
      expect(await exportedSerials(review)).toEqual(listed)
      expect(await exportedSerials(review, 'results')).toEqual(listed)
    }

    // The part SN-FAILED is FAIL here too, but its image is not.
    await review.navigate(`results?${atLast}&verdict=PASS`)
    await expectEntries(review.queueItems, refused)
    expect(await exportedSerials(review)).toEqual(serials.toSorted())
  })

  await test.step('a good decision at the last station turns nothing green', async () => {
    await review.navigate(`results?${atLast}&serial=SN-FAILED`)
    await expect(review.serial).toHaveText('SN-FAILED')
    await review.press('Shift+KeyF')
    const decisions = async () => (await node.results(`${atLast}&serial=SN-FAILED`))[0].dispositions
    await expect.poll(decisions).toHaveLength(1)
    expect(await plant.refused()).toEqual(refused)
    await expectEntries(review.queueItems, refused, ['SN-FAILED'])
    await expectStopped(review.details, reasons['SN-FAILED'])
  })

  await test.step('the grid and the search', async () => {
    await review.navigate(`results?${atLast}&layout=grid`)
    await expectEntries(cards, refused)
    await auditConsole(review, 'stopped-grid', { quick: true })

    await page.getByRole('search').getByRole('textbox').fill('SN-')
    await page.keyboard.press('Enter')
    await expectEntries(review.dialog.getByRole('listitem'), refused)
    await review.screenshot('stopped-search')
    await review.button('Close').click()
  })

  await test.step('Line, its drill-down and its export', async () => {
    await review.navigate('line?line=pack')
    await expect(page.getByRole('link', { name: /^First-pass yield/ })).toContainText('100.0 %')
    const figure = page.getByRole('link', { name: /^Stopped now/ })
    await expect(figure.locator('b')).toHaveText(`${refused.length}`)
    await auditConsole(review, 'stopped-line', { quick: true, findFaults: axeViolations })
    await figure.click()
    await expectEntries(page.getByRole('main').getByRole('listitem'), refused, refused)
    expect(await exportedSerials(review)).toEqual(refused)
    await review.screenshot('stopped-parts')

    await review.navigate('line?line=pack&tab=details')
    const station = page.getByRole('list', { name: 'Stations' })
    await expect(station).toContainText(`${refused.length} stopped`)
    expect(await station.evaluate(hasGreen)).toBe(false)
    await review.screenshot('stopped-stations')
  })

  await test.step('the lot report', async () => {
    await review.navigate('line?line=pack&lot=L-7')
    const first = page.getByRole('main').getByRole('region').first()
    await expect(first).toContainText('This lot may not ship')
    await expectEntries(first.locator('tbody tr'), refused, refused)
    await auditConsole(review, 'stopped-lot', { quick: true, findFaults: axeViolations })
    expect(await exportedSerials(review)).toEqual(serials.toSorted())
  })

  await test.step('the report of a part', async () => {
    for (const serial of refused) {
      const [{ id }] = await node.results(`${atLast}&serial=${serial}`)
      await review.navigate(`part?id=${id}`)
      await expect(page.getByRole('heading', { level: 1 })).toContainText(serial)
      await expectStopped(page.getByRole('region', { name: 'at pack / last' }), reasons[serial])
    }
    await review.screenshot('stopped-part-report')
  })

  await test.step('the latest parts of the product', async () => {
    await review.navigate('products/packed/run')
    const parts = page.getByRole('list', { name: 'Latest parts' }).getByRole('listitem')
    for (const serial of serials) {
      const newest = parts.filter({ hasText: serial }).first()
      await expect(newest).toContainText(refused.includes(serial) ? 'Stopped' : 'Pass')
      expect(await newest.evaluate(hasGreen)).toBe(!refused.includes(serial))
    }
    await review.screenshot('stopped-product')
  })

  await test.step('the run screen', async () => {
    await review.navigate('run/pack/last')
    const screen = page.getByRole('region', { name: 'Run screen' })
    await expect(page.getByTestId('answer')).toHaveText('Stopped')
    const reason = screen.locator('.run-answer p')
    await expect(reason).toContainText(/line-1\/aoi.*Brightness/)
    await expect(reason).not.toContainText('serials_per_product')
    expect(await reason.evaluate((it) => it.scrollHeight <= it.clientHeight + 1)).toBe(true)
    const answer = screen.locator('.run-answer')
    expect(await answer.evaluate((it) => it.scrollWidth <= it.clientWidth)).toBe(true)
    await expect(screen.locator('.run-counts')).toContainText(`Good here${serials.length}`)
    await expect(screen.locator('.run-counts')).toContainText(`Stopped${refused.length}`)
    const listed = screen.getByRole('listitem')
    await expect(listed).toHaveCount(refused.length)
    for (const serial of refused) {
      await expect(listed.filter({ hasText: serial })).toContainText(reasons[serial], {
        ignoreCase: true,
      })
    }
    await auditConsole(review, 'stopped-run', { quick: true })
  })

  await test.step('an open list follows a stop that begins or ends elsewhere', async () => {
    await review.navigate(`results?${atLast}`)
    await expectEntries(review.queueItems, refused)
    await plant.inspect(aoi, 'SN-GOOD-1', 'bad')
    await plant.decideAtAoi('SN-HELD', Kind.judgedGood)
    expect(await plant.refused()).toEqual(['SN-FAILED', 'SN-GOOD-1', 'SN-SUSPECT'])
    const row = (serial: string) => review.queueItems.filter({ hasText: serial })
    await expectStopped(row('SN-GOOD-1'), reasons['SN-FAILED'])
    await expect(row('SN-HELD')).toContainText('Pass')
  })

  await test.step('the lot may ship once its last stop has ended', async () => {
    await plant.decideAtAoi('SN-GOOD-1', Kind.judgedGood)
    await plant.decideAtAoi('SN-FAILED', Kind.judgedGood)
    await review.navigate('line?line=pack&lot=L-7')
    const first = page.getByRole('main').getByRole('region').first()
    await expectEntries(first.locator('tbody tr'), await plant.refused(), ['SN-SUSPECT'])

    const [, id] = /free line-1\/press (\S+)/.exec(await node.cli(['challenges']))!
    await node.cli(['challenges', 'free', 'line-1/press', id, '--reason=the part was dusty'])
    await expect.poll(() => plant.refused()).toEqual([])
    await page.reload()
    await expect(first).toContainText('This lot may ship')
    await review.screenshot('stopped-lot-free')
  })
})
