// Two people meet at one part, job order or alarm rule, and the page says truly what became of each key.
import type { GetAlarmRulesResponse, GetJobResponse } from '../src/wire.gen.ts'
import { calledDefects, decisionsOf, Kind } from './support/api.ts'
import { audit, auditConsole } from './support/audit.ts'
import { recipe } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'
import { minViewingTime, type ReviewPage } from './support/review-page.ts'

test.use({ operator: 'Li', viewport: { width: 1366, height: 800 } })

/** Opens the waiting board with the most defects, and returns its result. */
async function openWorstBoard(node: AssayNode, review: ReviewPage) {
  const waiting = await node.openResults()
  const [worst] = waiting.sort((a, b) => calledDefects(b).length - calledDefects(a).length)
  await review.open(node)
  await review.queueItems.filter({ hasText: worst.frame.serial }).click()
  await expect(review.serial).toHaveText(worst.frame.serial)
  await review.waitUntilDecidable()
  return worst
}

const decideAsWang = (node: AssayNode, id: string, kind: string) =>
  node.post(`v1/results/${id}/dispositions`, {
    operator: 'Wang',
    dispositions: [{ id: 'wang', kind }],
  })

test('a part that a colleague has finished meanwhile does not stay open', async ({
  node,
  review: li,
  newReviewPage,
}) => {
  const { serial } = (await openWorstBoard(node, li)).frame
  const recorded = async () => decisionsOf(await node.result(serial))
  await li.press('KeyD')
  await li.navigate('line')

  const wang = await newReviewPage('Wang')
  await wang.open(node, { hash: `results?serial=${serial}` })
  await wang.press('Shift+KeyD')
  await expect.poll(recorded).toHaveLength(2)

  await li.navigate('queue')
  await expect(li.footer).toContainText(
    `${serial} needs no decision any more. Wang has decided it while you were away.`,
  )
  await expect(li.serial).not.toHaveText(serial)
  await audit(li, 'colleagues-finished')
})

test('a key on a part that was finished on the screen is asked again', async ({ node, review }) => {
  const { id, frame } = await openWorstBoard(node, review)
  await decideAsWang(node, id, Kind.judgedBad)
  await expect(review.details).toContainText('Wang has finished this board since you opened it.')
  await review.press('KeyF')
  await review.screenshot('colleagues-asked')
  await review.button('Keep theirs').click()
  await expect(review.serial).not.toHaveText(frame.serial)
  expect(decisionsOf(await node.result(frame.serial))).toEqual([[Kind.judgedBad, 'Wang']])
})

test('a decision that stops a part is recorded although a colleague was quicker', async ({
  node,
  review,
}) => {
  const { id, frame } = await openWorstBoard(node, review)
  const decision = await review.holdRequest('**/dispositions')
  await review.press('Shift+KeyD')
  await decideAsWang(node, id, Kind.judgedGood)
  await (await decision()).continue()
  await expect(review.dialog).toContainText('Your decision is recorded as well')
  await expect(review.dialog).toContainText('Wang')
  expect((await node.result(frame.serial)).effective.verdict).toBe('VERDICT_FAIL')
})

test('the reason for a verdict stays that of the inspection', async ({ node, review }) => {
  const [failed] = await node.results('verdict=FAIL')
  const [passed] = await node.results('verdict=PASS')
  await decideAsWang(node, failed.id, Kind.judgedGood)
  await decideAsWang(node, passed.id, Kind.judgedBad)

  await review.open(node, { hash: `results?id=${failed.id}` })
  await expect(review.section('Why the verdict was “Fail”')).toContainText(
    /above the fail threshold.*The verdict has since become “Pass”/,
  )
  await expect(review.details.locator('.badge').first()).toHaveText('Good')
  await review.navigate(`results?id=${passed.id}`)
  await expect(review.section('Why the verdict was “Pass”')).toContainText(
    'Every check passed.The verdict has since become “Fail”.',
  )
})

test('a typed serial and a double click decide nothing unseen', async ({ node, page, review }) => {
  await review.blockDecisions()
  await openWorstBoard(node, review)
  await expect(page.getByRole('group', { name: 'Real defect of class' })).toContainText('2')

  // The page's timers stand still, so that a busy machine cannot stretch the pauses.
  await page.clock.install()
  await page.clock.pauseAt(Date.now() + 60_000)
  for (const key of '1024') {
    await page.evaluate((digit) => {
      const event = new KeyboardEvent('keydown', { key: digit, code: `Digit${digit}` })
      Object.defineProperty(event, 'timeStamp', { value: performance.now() })
      dispatchEvent(event)
    }, key)
    await page.clock.runFor(minViewingTime + 100)
  }
  await page.clock.resume()
  await expect(review.footer).toContainText('No serial begins or ends with 1024.')
  await expect(review.footer).not.toContainText('Saving')

  // This second click comes late enough for the next image to be on the screen.
  for (const clickCount of [1, 2]) {
    await review.waitUntilDecidable()
    await review.footer.getByRole('button', { name: 'Whole board good' }).hover()
    await page.mouse.down({ clickCount })
    await page.mouse.up({ clickCount })
  }
  await expect(review.footer).toContainText('Not recorded')
  await expect(review.footer).toContainText('Saving 1…')
})

test('the page says that it has dropped a key, and counts parts', async ({
  node,
  page,
  review,
}) => {
  await review.blockDecisions()
  await openWorstBoard(node, review)
  await review.press('KeyD', ...Array<string>(5).fill('Shift+KeyD'))
  await expect(review.footer).toContainText('Not recorded: your earlier decisions')
  await expect(review.queue).toContainText('4 decided')
  await page.unrouteAll()
  await expect(review.footer).toContainText('Your last key was not recorded')
})

test('a bulk decision names the parts that it has skipped', async ({ node, page, review }) => {
  const [{ id, frame }] = await node.openResults()
  await review.open(node, { hash: 'queue?layout=grid' })
  await review.button('Select all').click()
  await review.button('Hold').click()
  await decideAsWang(node, id, Kind.judgedBad)
  await review.button('Record').click()
  await expect(page.getByText(`Skipped 1: ${frame.serial}.`)).toBeVisible()
})

test('a tablet on its side gives the image most of its height', async ({ node, page, review }) => {
  await page.setViewportSize({ width: 1024, height: 768 })
  await openWorstBoard(node, review)
  await audit(review, 'colleagues-tablet')
  const pane = (await review.imagePane.boundingBox())!
  const minimap = (await review.button(/^Overview of the/).boundingBox())!
  expect(pane.height).toBeGreaterThan(768 / 2)
  expect(minimap.width * minimap.height).toBeLessThan((pane.width * pane.height) / 8)
})

test('an open job dialog does not undo the changeover of the MES', async ({ node, review }) => {
  const path = 'v1/job?line=demo&station=aoi'
  const order = async () => (await node.get<GetJobResponse>(path)).job
  const changeOver = async (lot: string, mould: string) => {
    const body = JSON.stringify({ recipe, lot, fields: { mould }, by: 'MES' })
    expect((await fetch(node.url + path, { method: 'PUT', body })).status).toBe(200)
  }
  await changeOver('L-1', 'M7')
  await review.open(node, { hash: 'stations/demo/aoi' })
  await review.button('Set product and lot').click()
  await review.dialog.getByLabel('Planned parts').fill('500')
  await changeOver('L-2', 'M8')
  await review.button('Save').click()
  await expect(review.dialog).toContainText(
    `MES has meanwhile set the product ${recipe} and the lot L-2`,
  )
  await expect(review.dialog.getByLabel('Lot')).toHaveValue('L-2')
  // The second click of a double click on Save must not answer the conflict.
  await review.button('Save').hover()
  await review.page.mouse.down({ clickCount: 2 })
  await review.page.mouse.up({ clickCount: 2 })
  await auditConsole(review, 'colleagues-job', { quick: true })
  expect(await order()).toMatchObject({ lot: 'L-2', expected: 0 })

  await review.button('Save').click()
  await expect(review.dialog).toBeHidden()
  expect(await order()).toMatchObject({ lot: 'L-2', expected: 500, fields: { mould: 'M8' } })
  await expect(review.section('Product and lot')).toContainText('mouldM8')

  await review.button('Set product and lot').click()
  await review.dialog.getByLabel('Lot').fill('L-3')
  await expect(review.dialog).toContainText('These fields end with the present job order: mould.')
})

test('a new alarm rule says that it replaces another', async ({ node, page, review }) => {
  const settings = () => node.get<GetAlarmRulesResponse>('v1/alarms/rules')
  const { revision: base } = await settings()
  const rule = { kind: 'camera_away', line: 'lab', disabled: true }
  await node.post('v1/alarms/rules', { rules: [rule], base, by: 'Wang', reason: 'a test bench' })
  await review.open(node, { hash: 'system/alarms' })
  await review.button('Add an exception').click()
  await review.dialog.getByRole('combobox').selectOption(rule.kind)
  await review.dialog.getByLabel('Line').fill('lab')
  await expect(review.dialog).toContainText(/already has an exception.*Off/)
  await auditConsole(review, 'colleagues-rule', { quick: true })
  await review.dialog.getByLabel('Reason').fill('the cameras stay now')
  await review.button('Replace it').click()
  await expect(page.getByRole('row', { name: /Camera away lab On/ })).toBeVisible()
  expect((await settings()).rules).toMatchObject([{ ...rule, disabled: false }])
})
