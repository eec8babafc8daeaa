// Nobody attends the run screen, so it must be right, and come back, by itself.
import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { testWithCluster } from './support/cluster.ts'
import { expect, test } from './support/fixtures.ts'
import { addLamp, drawLamp, type Lamp } from './support/lamp.ts'
import { ModbusPlc } from './support/modbus.ts'
import { password, type AssayNode } from './support/node.ts'
import { unbrokenShift } from './support/shift.ts'

/** Connects a camera to the station demo/sorter, and returns its trigger. */
function startCamera(node: AssayNode, page: Page, ...flags: string[]) {
  const place = ['--line=demo', '--station=sorter', '--recipe=lamp']
  node.startClient(['stream', ...place, ...flags, '--watch', 'camera'])
  return async (serial: string, kind: Lamp) =>
    writeFileSync(node.path(`camera/${serial}.png`), await drawLamp(page, kind))
}

const screenOf = (page: Page) => page.getByRole('region', { name: 'Run screen' })
const answerOf = (page: Page) => page.getByTestId('answer')

/** Has the node inspect an image in a single call. */
async function call(node: AssayNode, body: Buffer<ArrayBuffer>, query: Record<string, string>) {
  const params = new URLSearchParams({ line: 'L1', station: 'top', recipe: 'lamp', ...query })
  const response = await fetch(`${node.url}v1/inspect?${params}`, {
    method: 'POST',
    body,
  })
  expect(response.status, await response.text()).toBe(200)
}

test.use({
  viewport: { width: 1366, height: 800 },
  timezoneId: 'Europe/Berlin',
  nodeSetup: {
    settings: { 'alarms.rules': '[{kind: consecutive_defects}]', ...unbrokenShift },
    prepare: (node) => renderBoards(node, 4).then(() => addLamp(node)),
  },
})

test('a station that is fed by calls shows its parts, and only its own alarms', async ({
  node,
  page,
  review,
}) => {
  await node.waitUntilReady()
  await call(node, await drawLamp(page, 'good'), { serial: 'SN-1' })
  await review.open(node, { hash: 'run/L1/top' })
  await expect(answerOf(page)).toHaveText('Pass')

  for (const station of ['other', 'top']) {
    for (let i = 0; i < 3; i++) {
      await call(node, await drawLamp(page, 'bad'), { station, serial: `${station}-${i}` })
    }
  }
  await expect(answerOf(page)).toHaveText('Fail')
  await expect(screenOf(page).getByRole('link').first()).toContainText('top-2')
  const banner = page.getByRole('alert')
  await expect(banner).toContainText(/L1\/top: .* occurs several times in a row/)
  await banner.getByRole('button', { name: /new alarm/ }).click()
  await expect(review.dialog).not.toContainText('L1/other')
  await review.button('Close').click()
  await auditConsole(review, 'run-alarm', { quick: true })

  const [{ file, reference }] = readBoards(node).sort((a, b) => b.defects.length - a.defects.length)
  await call(node, readFileSync(file), { recipe, reference, budget: '1m', serial: 'SN-9' })
  const reason = page.locator('.run-answer')
  await expect(reason).toContainText('SN-9')
  const classes = (await reason.locator('p').innerText()).split('; ').map((it) => it.split(',')[0])
  expect(classes).toEqual([...new Set(classes)])
  await review.screenshot('run-defects')
})

test('with a PLC, the screen shows what the PLC was told', async ({ node, page, review }) => {
  const plc = await ModbusPlc.connect(node)
  await review.open(node, { hash: 'run/demo/sorter' })
  await expect(answerOf(page)).toHaveText('Error')
  const trigger = startCamera(node, page)
  await expect(screenOf(page)).toContainText('No part has been inspected yet.')

  const good = await plc.request('SN-1', () => trigger('SN-1', 'good'))
  expect(good.verdict).toBe('PASS')
  await expect(answerOf(page)).toHaveText('Pass')

  const bad = await plc.request('SN-2', () => trigger('SN-2', 'bad'))
  expect(bad.verdict).toBe('FAIL')
  await expect(answerOf(page)).toHaveText('Fail')
  await expect(screenOf(page).getByRole('link')).toContainText('SN-2')

  // The image is good, but it shows another part than the PLC has announced.
  const mixedUp = await plc.request('SN-3', () => trigger('SN-4', 'good'))
  expect(mixedUp.verdict).not.toBe('PASS')
  await expect(answerOf(page)).toHaveText('Error')
})

test.describe('with logins', () => {
  test.use({
    operator: '',
    nodeSetup: {
      settings: { 'access.require': 'always', ...unbrokenShift },
      prepare: (node) => renderBoards(node, 4),
      async populate(node) {
        await inspectBoards(node, readBoards(node), { line: 'L1' })
        await node.addUser('anna', '--role=reviewer', '--line=L1')
        await node.addUser('ben', '--role=reviewer', '--line=L2')
      },
    },
  })

  test('the screen returns after a restart, and asks for a login after a restore', async ({
    node,
    page,
    review,
  }) => {
    await review.open(node, { hash: 'run/L1/aoi' })
    await review.logIn('anna')
    await expect(screenOf(page)).toContainText('Total4')

    await node.stop('SIGKILL')
    await expect(screenOf(page)).toContainText('The node does not answer.')
    await node.start()
    await expect(screenOf(page)).not.toContainText('The node does not answer.')
    await expect(screenOf(page)).toContainText('Total4')
    await expect(review.dialog).toBeHidden()

    // The node takes a copy of its database for a restored one.
    await node.stop('SIGTERM')
    copyFileSync(node.path('data/assay.db'), node.path('backup.db'))
    renameSync(node.path('backup.db'), node.path('data/assay.db'))
    await node.start()
    await expect(review.dialog.getByLabel('Password')).toBeVisible()
  })

  test('the next user sees nothing of the previous user’s line', async ({ node, page, review }) => {
    await review.open(node)
    await review.logIn('anna')
    await expect(review.serial).toBeVisible()
    await node.cli(['users', 'passwd', 'anna'], { input: `${password}\na new horse\n` })
    await review.logIn('ben')
    await expect(page.getByRole('heading', { name: 'Nothing to review' })).toBeVisible()
    await expect(review.queueItems).toHaveCount(0)
  })
})

const withCluster = testWithCluster(['pc1', 'pc2'], addLamp, unbrokenShift)

withCluster(
  'the screens of a cluster follow the line while a node is killed',
  async ({ cluster: [pc1, pc2], page, review, newReviewPage }) => {
    const atPc2 = await newReviewPage('')
    const trigger = startCamera(pc1, page, `--node=${pc2.grpcAddress},${pc1.grpcAddress}`)
    await review.open(pc1, { hash: 'run/demo/sorter' })
    await atPc2.open(pc2, { hash: 'run/demo/sorter' })
    await expect(screenOf(page)).toContainText('No part has been inspected yet.')
    await trigger('SN-1', 'good')
    for (const it of [page, atPc2.page]) await expect(answerOf(it)).toHaveText('Pass')

    await pc2.stop('SIGKILL')
    await expect(screenOf(atPc2.page)).toContainText('ErrorThe node does not answer.')
    await trigger('SN-2', 'bad')
    await expect(page.locator('.run-answer')).toContainText(/^Fail.*SN-2/)
    await trigger('SN-3', 'good')
    await expect(page.locator('.run-answer')).toContainText(/^PassSN-3/)

    await pc2.start()
    await expect(atPc2.page.locator('.run-answer')).toContainText(/^PassSN-3/)
    await expect(screenOf(atPc2.page)).toContainText('Total3')
  },
)
