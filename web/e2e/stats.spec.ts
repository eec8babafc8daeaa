// The line view, with two stations and several lots.
import type { Locator, Page } from '@playwright/test'
import { calledDefects } from './support/api.ts'
import { allFaults, audit } from './support/audit.ts'
import { decideByTruth, inspectBoards, readBoards, renderBoards } from './support/boards.ts'
import { screenshotDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'

interface Stats {
  to: string
  total: { defects: { real: number }; answers: unknown }
  groups: unknown[]
}

const stations = ['aoi', 'aoi-2']
// The screenshots show a longer and better shift.
const { lots, boardsPerBatch, goodPercent } = screenshotDir
  ? { lots: 7, boardsPerBatch: 12, goodPercent: 88 }
  : { lots: 3, boardsPerBatch: 2, goodPercent: 25 }

/** The full hour in the plant's time zone, UTC+05:30, so many hours from now. */
function plantHour(offset: number): string {
  const time = new Date(Date.now() + (5.5 + offset) * 3600_000)
  return `${time.toISOString().slice(11, 13)}:00`
}

// The shift began two hours ago, so that it does not end during a test.
const shifts = [plantHour(-2), plantHour(6), plantHour(14)]

async function runShift(node: AssayNode): Promise<void> {
  const boards = readBoards(node)
  const pending = [...boards]
  for (let lot = 1; lot <= lots; lot++) {
    for (const station of stations) {
      await inspectBoards(node, pending.splice(0, boardsPerBatch), { station, lot: `L00${lot}` })
    }
  }

  const called = (await node.openResults()).filter((result) => calledDefects(result).length > 0)
  for (const [index, result] of called.entries()) {
    const board = boards.find(({ serial }) => serial === result.frame.serial)!
    if (index % 4 !== 3) await decideByTruth(node, result, board) // some stay undecided
  }

  await expect(async () => {
    const { total, groups } = await node.get<Stats>('v1/stats?by=lot')
    expect(total.defects.real).toBeGreaterThan(0)
    expect(total.answers).toBeTruthy()
    expect(groups).toHaveLength(lots)
  }).toPass()
}

test.use({
  nodeSetup: {
    settings: { 'stats.time_zone': 'Asia/Kolkata', 'stats.shifts': shifts.join() },
    prepare: (node) =>
      renderBoards(node, lots * stations.length * boardsPerBatch, `--good=${goodPercent}`),
    populate: runShift,
  },
  shareNode: true,
  viewport: { width: 1440, height: 900 },
  timezoneId: 'America/Chicago',
})

const stationCards = (page: Page) =>
  page.getByRole('list', { name: 'Stations' }).getByRole('listitem')
const yieldTotal = (page: Page) => page.getByRole('link', { name: /^First-pass yield/ })
const pareto = (review: ReviewPage) => review.section('Defects by class').getByRole('table')
const defectMap = (review: ReviewPage) => review.section('Where the defects are')
const controlChart = (review: ReviewPage) => review.section('Share of failed parts (p-chart)')
/** The counts of real defects: the first column after the bars. */
const realCounts = (review: ReviewPage) => pareto(review).locator('td:nth-of-type(2) a')

test.beforeEach(async ({ node, page, review }) => {
  await review.open(node, { hash: 'line' })
  await expect(yieldTotal(page)).toBeVisible()
})

test('every card is filled and accessible, in both languages and themes', async ({
  page,
  review,
}) => {
  const period = new RegExp(`${shifts[0]} – .* ${shifts[1]} \\(UTC\\+05:30\\)`)
  const findFaults = async () => {
    await expect(page.getByRole('main')).toContainText(period)
    // The marks of a chart cannot be as large as a finger.
    return (await allFaults(page)).filter((fault) => !fault.startsWith('too small'))
  }
  await expect(review.section('First-pass yield').getByRole('link')).toHaveCount(lots)
  await expect(realCounts(review).first()).toBeVisible()
  await audit(review, 'line', findFaults)

  await review.button('Details').click()
  await expect(stationCards(page).getByRole('img', { name: 'Last image' })).toHaveCount(2)
  await expect(controlChart(review).getByRole('link')).toHaveCount(lots)
  await expect(defectMap(review).locator('img')).toBeVisible()
  await page.waitForFunction(() => [...document.images].every((image) => image.naturalWidth > 0))
  await audit(review, 'line-details', findFaults)
})

const figureLinks: Record<string, (review: ReviewPage) => Locator> = {
  'a count of the Pareto table': realCounts,
  'a place of the defect map': (review) => defectMap(review).getByRole('list').getByRole('link'),
  'a sample of the control chart': (review) => controlChart(review).getByRole('link'),
}

for (const [name, links] of Object.entries(figureLinks)) {
  test(`${name} links to its images`, async ({ review }) => {
    if (links !== realCounts) await review.button('Details').click()
    await links(review).first().click()
    const cards = review.button(/^DEMO-\d+ /)
    await expect(cards.locator('img').first()).toBeVisible()
  })
}

test('the line view fits a tablet, and prints on one sheet, black on white', async ({
  page,
  review,
}) => {
  await page.setViewportSize({ width: 820, height: 1180 })
  const main = page.getByRole('main')
  const totals = yieldTotal(page).locator('..')
  const boxes = main.or(main.locator('section')).or(stationCards(page)).or(totals)
  const overflowing = () =>
    boxes.evaluateAll((all) =>
      all.filter((box) => box.scrollWidth > box.clientWidth).map((box) => box.textContent),
    )

  for (const tab of ['Overview', 'Details']) {
    await review.button(tab).click()
    await expect(review.button(tab)).toHaveAttribute('aria-pressed', 'true')
    await expect.poll(overflowing).toEqual([])
    await page.emulateMedia({ media: 'print' })
    await expect(page.getByRole('heading', { level: 1 })).toHaveCSS('color', 'rgb(0, 0, 0)')
    await expect(page.getByRole('button')).toHaveCount(0)
    const pdf = (await page.pdf({ format: 'A4' })).toString('latin1')
    expect(pdf.match(/\/Type \/Page\b/g), tab).toHaveLength(1)
    await page.emulateMedia({ media: 'screen' })
  }
})

test('the next shift is empty, and is compared with this one', async ({ node, page, review }) => {
  const { to } = await node.get<Stats>('v1/stats')
  await review.navigate(`line?at=${to}`)
  await expect(yieldTotal(page)).toHaveText(/–.*Previous shift: \d+\.\d %/)
  await review.button('Details').click()
  await expect(stationCards(page).first()).toContainText('No parts in this period.')

  await review.button('Overview').click()
  await review.button('Earlier').click()
  await expect(pareto(review)).toBeVisible()
})

test('figures that could not be refreshed are marked as old', async ({ page, review }) => {
  await page.route('**/v1/stats?*', (route) =>
    route.fulfill({ status: 503, json: { message: 'away' } }),
  )
  await review.button('Details').click()
  await review.button('By hour').click()
  await expect(
    page.getByText('The figures are not up to date: The node or its database does not answer.'),
  ).toBeVisible()
})

test("any time range can be chosen, on the plant's clock", async ({ page, review }) => {
  const total = (await yieldTotal(page).locator('b').textContent())!
  await page.getByLabel('Time range').selectOption('Choose a range…')
  await review.dialog.getByLabel('From').fill('2020-02-03T07:10')
  await review.dialog.getByLabel('Until').fill('2020-02-03T07:00')
  await expect(review.button('Apply')).toBeDisabled()
  await review.dialog.getByLabel('Until').fill('2020-02-04T07:00')
  await review.screenshot('range')
  await review.button('Apply').click()
  const main = page.getByRole('main')
  await expect(main).toContainText('2020-02-03 07:00 – 2020-02-04 07:00 (UTC+05:30)')
  await review.button('Later').click()
  await expect(main).toContainText('2020-02-04 07:00 – 2020-02-05 07:00')

  await review.navigate('line?from=2020-02-03T07:00&by=day')
  await expect(yieldTotal(page).locator('b')).toHaveText(total)
  await review.button('Details').click()
  await expect(review.section('First-pass yield').locator('.line-bar').first()).toHaveCSS(
    'bottom',
    '0px',
  )
})

test('the end of a serial lists the parts to choose from', async ({ node, page, review }) => {
  const { serial } = (await node.results())[0].frame
  await review.navigate('results')
  const search = page.getByRole('search').getByRole('textbox')
  await search.fill('nothing')
  await page.keyboard.press('Enter')
  await expect(review.footer).toContainText('No serial begins or ends with nothing.')

  await search.fill('demo')
  await page.keyboard.press('Enter')
  await expect(review.dialog.getByRole('listitem').nth(1)).toBeVisible()
  await review.screenshot('search')
  expect(await allFaults(page)).toEqual([])
  await review.button('Close').click()

  await search.fill(serial.slice(-3))
  await page.keyboard.press('Enter')
  await review.dialog.getByRole('button', { name: serial }).click()
  await expect(page).toHaveURL(new RegExp(`#results\\?serial=${serial}$`))
  expect(await node.cli(['results', serial])).toContain(serial)
  expect(await node.cli(['results', serial.slice(-3)])).toContain(serial)
})
