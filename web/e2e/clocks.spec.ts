// The browser is in Berlin and the plant in Shanghai. The page has one clock, and an export has what the screen shows.
import { readFileSync } from 'node:fs'
import { Kind } from './support/api.ts'
import { auditConsole } from './support/audit.ts'
import { decideByTruth, inspectBoards, readBoards, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import type { ReviewPage } from './support/review-page.ts'

const hour = 3600_000

/** What Shanghai's clocks show at an instant, as 2026-12-30T14:05. */
const inShanghai = (at: number) => new Date(at + 8 * hour).toISOString().slice(0, 16)

test.use({
  timezoneId: 'Europe/Berlin',
  viewport: { width: 1366, height: 800 },
  shareNode: true,
  nodeSetup: {
    settings: {
      'stats.time_zone': 'Asia/Shanghai',
      'stats.shifts': `${inShanghai(Date.now() - 2 * hour).slice(11, 13)}:00`,
    },
    prepare: (node) => renderBoards(node, 8),
    async populate(node) {
      const boards = readBoards(node)
      await inspectBoards(node, boards, { line: 'L1' })
      const other = boards.slice(0, 2).map((it) => ({ ...it, serial: `other-${it.serial}` }))
      await inspectBoards(node, other, { line: 'L2' })
      const [held, decided] = await node.openResults()
      const dispositions = [{ id: 'hold', kind: Kind.inconclusive }]
      await node.post(`v1/results/${held.id}/dispositions`, { operator: 'Wang', dispositions })
      await decideByTruth(
        node,
        decided,
        boards.find((it) => it.serial === decided.frame.serial)!,
      )
    },
  },
})

/** Exports with what the dialog proposes, and returns the serials in the file. */
async function exportedSerials(review: ReviewPage): Promise<string[]> {
  await review.chooseInMenu('Export')
  await review.dialog.getByLabel('Format').selectOption('csv')
  const started = review.page.waitForEvent('download')
  await review.button('Download').click()
  const text = readFileSync(await (await started).path(), 'utf8')
  const [header, ...rows] = text.trim().split('\n')
  const column = header.split(',').indexOf('serial')
  return rows.map((row) => row.split(',')[column]).sort()
}

test('a range and a shift export the parts that the line view counts', async ({
  node,
  page,
  review,
}) => {
  const serials = readBoards(node).map(({ serial }) => serial)
  const range = `from=${inShanghai(Date.now() - 2 * hour)}&to=${inShanghai(Date.now() + hour)}`
  const inspected = page.getByRole('link', { name: /^Parts inspected 8/ })
  for (const hash of [`line?line=L1&${range}`, 'line']) {
    await review.open(node, { hash })
    await expect(inspected).toBeVisible()
    expect(await exportedSerials(review), hash).toEqual(serials.sort())
  }

  await inspected.click()
  await review.button('Grid').click()
  // The list renders only the rows in view, so read its count.
  const list = page.getByRole('navigation', { name: 'found, newest first' })
  await expect(list.getByRole('strong')).toHaveText('8')
})

test('a reason for lost parts exports those parts', async ({ node, page, review }) => {
  await review.open(node, { hash: 'line' })
  await review.section('Why parts were lost').getByRole('link').first().click()
  const shown = page.getByRole('main').getByRole('listitem').locator('b')
  await expect(shown.first()).toBeVisible()
  expect(await exportedSerials(review)).toEqual((await shown.allTextContents()).sort())
})

test('each list exports its own images', async ({ node, page, review }) => {
  const lists = ['held', 'queue?line=L1', 'results?decision=real', 'results?area=0,0,0.3,0.3']
  for (const hash of lists) {
    await page.goto('about:blank')
    await review.open(node, { hash })
    await expect(review.serial).toBeVisible()
    const shown = await review.queueItems.locator('bdi').allTextContents()
    expect(shown.length, hash).toBeLessThan(8)
    expect(await exportedSerials(review), hash).toEqual(shown.sort())
  }

  await review.navigate('held?verdict=REVIEW')
  await review.chooseInMenu('Export')
  await expect(review.dialog.getByRole('button', { name: 'List Held' })).toBeVisible()
  await auditConsole(review, 'clocks-export', { quick: true })
})

test('a part has one time, and lies in the plant’s day', async ({ node, page, review }) => {
  const [{ id, received, frame }] = await node.openResults()
  const [day, clock] = inShanghai(Date.parse(received!)).split('T')
  await review.open(node, { hash: `results?id=${id}` })
  await expect(review.details).toContainText(`${day} ${clock}`)
  await expect(page.getByRole('banner')).toContainText('Times in Asia/Shanghai')
  await review.navigate(`part?id=${id}`)
  await expect(page.getByRole('main')).toContainText(`${day} ${clock}`)

  const listed = page.waitForRequest(/v1\/results\?.*from=.*&to=/)
  await review.navigate(`results?day=${day}&serial=${frame.serial}`)
  const from = new URL((await listed).url()).searchParams.get('from')!
  expect(inShanghai(Date.parse(from))).toBe(`${day}T00:00`)
  await expect(review.serial).toHaveText(frame.serial)
})
