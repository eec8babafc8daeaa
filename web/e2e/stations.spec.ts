// The Stations page: from a new station to production, the PLC's handshake, and a stop by a challenge part.
import { appendFileSync } from 'node:fs'
import { connect } from 'node:net'
import { basename } from 'node:path'
import type { Page } from '@playwright/test'
import type { ListAgentsResponse } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import { privateAddress } from './support/network.ts'
import { AssayNode } from './support/node.ts'

const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true })

/** Confirms the open dialog with a reason. */
async function confirm(page: Page, verb: string): Promise<void> {
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Reason').fill('the test says so')
  await dialog.getByRole('button', { name: verb, exact: true }).click()
  await expect(dialog).toBeHidden()
}

test.describe('on a node with a product', () => {
  test.use({ nodeSetup: { prepare: (node) => renderBoards(node, 6) } })

  test('an engineer sets a station up, and only then do its parts count', async ({
    node,
    page,
    review,
  }) => {
    await node.waitUntilReady()
    await review.open(node, { hash: 'stations' })
    await review.button('New station').click()
    await review.dialog.getByLabel('Line').fill('demo')
    await review.dialog.getByLabel('Station').fill('aoi')
    await review.button('Create station').click()
    await expect(card(page, 'Setup images')).toBeVisible()

    await review.button('Set product and lot').click()
    await review.dialog.getByRole('combobox', { name: 'Product' }).selectOption(recipe)
    await review.dialog.getByLabel('Lot').fill('L-0426')
    await review.dialog.getByLabel('Expiry').fill('2029-01-31')
    await review.button('Save').click()
    await expect(card(page, 'Product and lot')).toContainText('2029-01-31')
    await review.button('Set product and lot').click()
    await expect(review.dialog.getByLabel('Expiry')).toHaveValue('2029-01-31')
    await review.dialog.getByLabel('Lot').fill('L-0427')
    await expect(review.dialog.getByLabel('Expiry')).toHaveValue('')
    await review.button('Save').click()
    await expect(card(page, 'Product and lot')).toContainText('L-0427')

    // Each image is sent once. The node may take a repeated one for a frozen camera.
    const boards = readBoards(node)
    const samples = boards.splice(0, 3)
    await inspectBoards(node, samples, { budget: '5m' }) // files without a budget have no capacity
    await expect(card(page, 'Setup images').locator('img')).toHaveCount(samples.length)
    expect(await node.results()).toEqual([])
    await expect(card(page, 'Capacity')).toContainText('Needs 30 images')
    await auditConsole(review, 'stations-setup')

    await review.button('Go live').click()
    await expect(review.dialog).toContainText('No camera is connected.')
    await confirm(page, 'Go live')
    await expect(review.button('Switch to setup')).toBeVisible()
    await inspectBoards(node, boards)
    expect((await node.results()).map(({ frame }) => frame?.lot)).toEqual(
      boards.map(() => 'L-0427'),
    )

    // No test can bring a node near its limit reliably, so another node of a cluster is made up.
    const idle = { line: 'demo', station: 'aoi', partsPerMinute: 0, load: 2 }
    const figures = { state: 'CAPACITY_STATE_NEAR_LIMIT', frames: 1000, lateFrames: 2, nodes: 2 }
    const rates = { partsPerMinute: 1020, maxPartsPerMinute: 1200, load: 0.85, dependsOn: ['gpu'] }
    const limitingLinks = [{ node: 'gpu', megabitsPerSecond: 94.2 }]
    const busy = { ...idle, ...figures, ...rates, limitingLinks, budget: '0.2s', budgetUsed: 0.7 }
    const nodes = [idle, busy].map((capacity) => ({ status: { capacity: [capacity] } }))
    await page.route('**/v1/nodes', (route) => route.fulfill({ json: { nodes } }))
    await page.reload()
    await expect(card(page, 'Capacity')).toContainText(/about 1,200.*70 % of 200 ms/)
    await expect(card(page, 'Capacity')).toContainText('this station depends on gpu.')
    await expect(card(page, 'Capacity')).toContainText('connection to gpu carries about 94 Mbit/s')
    await expect(page.getByText('Use a smaller model')).toBeVisible()
    await page.getByRole('link', { name: 'All stations' }).click()
    await expect(card(page, 'All stations')).toContainText('1,020 of about 1,200 Near the limit')
  })
})

test.describe('on a node with its own cameras', () => {
  test.use({ viewport: { width: 1366, height: 800 }, nodeSetup: { cameras: true } })

  test('a second station takes the proposed camera, and may have a long name', async ({
    node,
    page,
    review,
  }) => {
    await review.open(node, { hash: 'stations' })
    for (const station of ['first', 'W'.repeat(200)]) {
      await node.post('v1/stations', { line: 'L1', station, by: 'Li Na' })
      await review.navigate(`stations/L1/${station}`)
      await page.getByRole('radio', { name: 'Folder' }).check()
      await review.button('Add camera').click()
      await expect(review.button('Remove camera')).toBeVisible()
    }
    await review.screenshot('stations-long-name-page')
    const { agents } = await node.get<ListAgentsResponse>('v1/agents')
    const cameras = agents[0].cameras.map((it) => [it.name, it.view, basename(it.address)])
    expect(cameras.sort()).toEqual([
      ['top', 'top', 'samples'],
      ['top-2', 'top', 'samples-2'],
    ])

    await review.navigate('stations')
    await expect(page.getByRole('columnheader').last()).toBeInViewport({ ratio: 1 })
    await auditConsole(review, 'stations-long-name', { quick: true })
  })
})

test.describe('at a station that a challenge part has stopped', () => {
  test.use({ operator: '' })

  test('a viewer sees it, and an engineer resumes it', async ({ page, review, newReviewPage }) => {
    const { host, port } = await privateAddress()
    const node = new AssayNode({
      'access.require': 'always',
      'plc.allow': '127.0.0.0/8',
      'plc.text.stations': `[{listen: "${host}:${port}", line: demo, station: aoi}]`,
      'arming.timeout': '1h',
    })
    try {
      await renderBoards(node, 8)
      const board = readBoards(node).find(({ defects }) => defects.length > 0)!
      const product = readBoards(node).find(({ defects }) => defects.length === 0)!
      const second = readBoards(node).findLast(({ defects }) => defects.length > 0)!
      const masters = `{${board.serial}: {verdict: PASS}, MASTER-NG: {verdict: FAIL}}`
      appendFileSync(
        node.path('recipes', `${recipe}.yaml`),
        `\nchallenge: {every: 8h, parts: ${masters}}\n`,
      )
      await node.start()
      await node.waitUntilReady()
      await node.addUser('vera', '--role=viewer')
      await node.addUser('eva', '--role=engineer')

      await review.open(node, { hash: 'stations' })
      await review.logIn('vera')
      await expect(page.getByRole('table')).toContainText('Announces parts')
      await expect(review.button('New station')).toBeHidden()
      await auditConsole(review, 'stations')
      await page.getByRole('table').getByRole('link', { name: 'demo / aoi' }).click()

      const plc = connect(port, host).on('error', () => {})
      const handshake = card(page, 'PLC handshake')
      const measure = async (part: typeof board) => {
        plc.write(`TRIG ${part.serial}\n`)
        await expect(handshake).toContainText('Waits for the image')
        await inspectBoards(node, [part])
        await expect(handshake).not.toContainText('Waits for the image')
      }
      await measure(product)
      await measure(board)
      await expect(handshake.getByRole('row', { name: board.serial })).toContainText(
        /NG.*score \d\.\d\d, threshold 0\.\d\d.*This is a challenge part/,
      )
      const stop = 'A challenge has stopped this station.'
      await expect(card(page, 'Challenges')).toContainText(stop)
      await expect(page.getByRole('main').getByRole('button')).toHaveCount(0)
      await expect(page.getByRole('main').getByRole('alert')).toHaveCount(0)
      await auditConsole(review, 'stations-stopped')

      const engineer = await newReviewPage('')
      await engineer.open(node, { hash: 'stations/demo/aoi' })
      await engineer.logIn('eva')
      await engineer.button('Resume without a challenge').click()
      await confirm(engineer.page, 'Resume')
      await expect(card(page, 'Challenges')).not.toContainText(stop)

      await expect(engineer.button('Free the suspect parts')).toBeVisible()
      await auditConsole(engineer, 'stations-suspects')
      await engineer.button('Free the suspect parts').click()
      await confirm(engineer.page, 'Free')
      await expect(engineer.button('Hold the suspect parts')).toBeHidden()
      await measure({ ...second, serial: board.serial })
      await engineer.button('Hold the suspect parts').click()
      await confirm(engineer.page, 'Hold')
      await expect(engineer.button('Hold the suspect parts')).toBeHidden()

      await engineer.button('Switch to setup').click()
      await confirm(engineer.page, 'Switch to setup')
      await expect(card(page, 'Setup images')).toBeVisible()
    } finally {
      await node.dispose()
    }
  })
})
