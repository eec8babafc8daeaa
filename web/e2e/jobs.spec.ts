// An engineer's jobs beside the tutorial. After the start of node and agent, only the page and a folder are used.
import { once } from 'node:events'
import { copyFileSync, cpSync, existsSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { basename, extname } from 'node:path'
import type { Locator, Page } from '@playwright/test'
import type { GetModelResponse, TryImageResponse } from '../src/wire.gen.ts'
import { Kind } from './support/api.ts'
import { audit, auditConsole, axeViolations } from './support/audit.ts'
import { inspectBoards, readBoards, renderBoards } from './support/boards.ts'
import { startAgent } from './support/cameras.ts'
import { expectNoScrolling, expectVerdict } from './support/editor.ts'
import { photoDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { startIoModule } from './support/io-module.ts'
import { beginProduct, chooseCheck, openTab } from './support/journey.ts'
import { privateAddress } from './support/network.ts'
import { AssayNode, modelsDir } from './support/node.ts'
import { Program } from './support/program.ts'
import { ReviewPage } from './support/review-page.ts'
import { announce, openConnection } from './support/scanner.ts'
import { unbrokenShift } from './support/shift.ts'
import { filesIn } from './support/teaching.ts'

const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true })
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true })

async function confirm(review: ReviewPage, verb: string): Promise<void> {
  await review.dialog.getByLabel('Reason').fill('Commissioning')
  await review.dialog.getByRole('button', { name: verb, exact: true }).click()
  await expect(review.dialog).toBeHidden()
}

async function download(page: Page, start: Locator, to: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), start.click()])
  await file.saveAs(to)
  return to
}

async function withEmptyNode(work: (node: AssayNode) => Promise<void>): Promise<void> {
  const node = new AssayNode()
  await work(node).finally(() => node.dispose())
}

/** Tries a file on the product that is shown, and returns the model's scores. */
async function scoresOf(page: Page, file: string): Promise<number[]> {
  await expectVerdict(page, 'PASS') // of the template
  const answered = page.waitForResponse('**/v1/try')
  await page.getByLabel('Test image', { exact: true }).setInputFiles(file)
  const { judgement }: TryImageResponse = await (await answered).json()
  return judgement.defects.map(({ score }) => score)
}

test.use({ viewport: { width: 1280, height: 800 } })

test.describe('with a taught product', () => {
  test.use({
    nodeSetup: {
      settings: unbrokenShift,
      async prepare(node) {
        await node.cli(['render', '--covers', 'covers'])
        const [good, moreGood, defective] = photoDir
          ? ['train/good', 'test/good', 'test/defect'].map((it) => filesIn(photoDir!, it))
          : ['good', 'more-good', 'defective'].map((it) => filesIn(node.path('covers', it)))
        const copy = (files: string[], to: string) =>
          files.forEach((file, i) => cpSync(file, node.path(`${to}-${i}${extname(file)}`)))
        copy(good.slice(0, 20), 'taught/T')
        copy(moreGood.slice(0, 6), 'mine/good/G')
        copy(defective.slice(0, 4), 'mine/bad/B')
        writeFileSync(node.path('mine/notes.txt'), 'no image')
        writeFileSync(node.path('mine/.hidden.png'), '')
        await node.addTaughtFiles('cover', ['--name=cover', '--grade=standard', 'taught'])
      },
      populate: (node) => node.post('v1/stations', { line: 'L1', station: 'top', by: 'test' }),
    },
  })
  const good = (node: AssayNode) => filesIn(node.path('mine/good'))
  const bad = (node: AssayNode) => filesIn(node.path('mine/bad'))

  test('a folder is evaluated, and regions are drawn beside their results', async ({
    node,
    page,
    review,
  }) => {
    await review.open(node, { hash: 'products/cover' })
    await page.getByLabel('Folder of images').setInputFiles(node.path('mine'))
    const strip = card(page, 'Filmstrip')
    await expect(strip).toContainText('10 of 10 judged')
    await expect(page.getByText('format cannot be read: 1.')).toBeVisible()
    await expect(page.getByText('because they are hidden: 1.')).toBeVisible()
    await strip.getByRole('combobox').selectOption('REVIEW')
    await expect(strip.getByRole('button', { name: 'G-' })).not.toHaveCount(6)
    await strip.getByRole('button', { name: 'B-' }).last().click()
    await expect(page.getByTestId('try-verdict')).toHaveAttribute('data-verdict', 'REVIEW')
    expect(await node.results('simulated=include')).toEqual([])
    await auditConsole(review, 'jobs-filmstrip')

    await review.button('Add a check').click()
    await chooseCheck(page, /^Presence/)
    await page.keyboard.press('Enter')
    await expect(review.button(/^presence/)).toContainText('Pass')
    await expect(page.locator('.error:visible')).toHaveCount(0)
    await expectNoScrolling(page)
    await review.button(/^Discard/).click()
  })

  test('it goes to another plant as one file, and gives the same scores', async ({
    node,
    page,
    review,
  }) => {
    await review.open(node, { hash: 'products/cover' })
    const scores = await scoresOf(page, bad(node)[0])
    expect(scores.length).toBeGreaterThan(0)
    await openTab(page, 'Versions')
    await review.button('Export product').click()
    await auditConsole(review, 'jobs-export', { quick: true })
    const file = await download(page, review.button('Download'), node.path('cover.zip'))

    await withEmptyNode(async (other) => {
      await other.start()
      await review.open(other, { hash: 'products' })
      await page.getByLabel('Product file').setInputFiles(bad(node)[0])
      await expect(review.dialog).toContainText('no product archive')
      await review.button('Close').click()
      await page.getByLabel('Product file').setInputFiles(file)
      await expect(review.dialog).toContainText('cover has arrived as a draft')
      await auditConsole(review, 'jobs-import', { quick: true })
      await link(page, 'Review the draft').click()
      await review.button(/^Release/).click()
      await confirm(review, 'Release')
      await openTab(page, 'Editor')
      expect(await scoresOf(page, bad(node)[0])).toEqual(scores)
    })
  })

  test('a folder feeds a station, whose run screen, yield and lot are looked at', async ({
    node,
    page,
    review,
  }) => {
    startAgent(node)
    const answer = page.getByTestId('answer').filter({ visible: true })
    const screen = card(page, 'Run screen')
    let sent = 0
    const send = async (files: string[]) => {
      for (const file of files) copyFileSync(file, node.path('samples', basename(file)))
      sent += files.length
      await expect.poll(async () => (await node.results()).length).toBe(sent)
    }
    const setLot = async (lot: string) => {
      await review.button('Set product and lot').click()
      await review.dialog.getByRole('combobox', { name: 'Product' }).selectOption('cover')
      await review.dialog.getByLabel('Lot').fill(lot)
      await review.button('Save').click()
      await expect(card(page, 'Product and lot')).toContainText(lot)
    }

    await test.step('a folder of samples is a camera', async () => {
      await review.open(node, { hash: 'run/L1/top' })
      await expect(screen).toContainText('–The station is in setup mode.')
      await link(page, 'Leave the run screen').click()
      await page.getByRole('radio', { name: 'Folder' }).check()
      await page.getByLabel('Path').fill('taught')
      await review.button('Add camera').click()
      await expect(page.getByText('its images would be moved')).toBeVisible()
      await page.getByLabel('Path').fill('samples')
      await auditConsole(review, 'jobs-folder', { quick: true })
      await review.button('Add camera').click()
      await expect(review.button('Remove camera')).toBeVisible()
      await setLot('L-1')
      await review.button('Go live').click()
      await confirm(review, 'Go live')
      await expect(screen).toContainText('No part has been inspected yet.')
      await send(good(node))
      await setLot('L-2')
      await send(bad(node))
      expect((await node.results()).map((it) => it.judgements[0].reason)).not.toContain('DEADLINE')
    })

    await test.step('the run screen shows the last part', async () => {
      await expect(screen).toContainText('Total10')
      await expect(screen.getByRole('link')).not.toHaveCount(0)
      await expect(answer).toHaveText('Review')
      await page.getByRole('heading', { level: 1 }).scrollIntoViewIfNeeded()
      await auditConsole(review, 'jobs-station', { quick: true })
      await link(page, 'Run screen').click()
      await page.setViewportSize({ width: 1920, height: 1080 })
      await expect(screen.getByAltText('The last image')).toBeVisible()
      await auditConsole(review, 'jobs-run-ng')
      await send(filesIn(node.path('taught')).slice(0, 1))
      await expect(answer).toHaveText('Pass')
      await audit(review, 'jobs-run-ok')
      await page.route('**/last-part?*', () => {}) // a pulled cable
      await expect(screen).toContainText('ErrorThe node does not answer.')
      await audit(review, 'jobs-run-fault')
      await page.unrouteAll()
      await page.setViewportSize({ width: 1280, height: 800 })
    })

    await test.step('a mark shows the defects that rose', async () => {
      await review.navigate('line?tab=details&by=lot')
      await expect(page.getByRole('button', { name: /Release: cover/ })).toBeVisible()
      await expect(page.getByRole('button', { name: /Camera settings · top · top/ })).toBeVisible()
      await auditConsole(review, 'jobs-line', { findFaults: axeViolations })
      await page.getByRole('button', { name: /Job order.*L-2/ }).click()
      await expect(review.dialog.getByRole('row', { name: /anomaly/i })).toContainText('+')
      await expect(review.dialog).toContainText('the 6 images before it, and of the 5 after it')
      await auditConsole(review, 'jobs-changes', { quick: true, findFaults: axeViolations })
      await review.button('Close').click()
    })

    await test.step('a lot has its report', async () => {
      const [held] = await node.results('verdict=REVIEW&lot=L-2')
      await node.post(`v1/results/${held.id}/dispositions`, {
        operator: 'Li',
        dispositions: [{ id: 'hold', kind: Kind.inconclusive }],
      })
      await review.button('Lot report').click()
      await review.button('L-2').click()
      await expect(card(page, 'Counts').getByRole('cell').nth(1)).toHaveText('5')
      await expect(card(page, 'Products and models')).toContainText(
        'cover, version 1cover, version 15',
      )
      await expect(card(page, 'Images on hold: 1')).toContainText(held.frame!.serial)
      await auditConsole(review, 'jobs-lot', { findFaults: axeViolations })
    })

    await test.step('a click right after choosing a line stays there', async () => {
      await node.stream(good(node).slice(0, 1), { line: 'L2', recipe: 'cover' })
      await review.navigate('line?tab=details')
      const lines = page.getByRole('combobox', { name: 'Line' })
      await expect(lines).toHaveValue('L1')
      await page.route('**/v1/stats?*', () => {})
      await lines.selectOption('L2')
      await review.button(/lot$/i).click()
      await expect(page).toHaveURL(/line=L2&tab=details&by=lot/)
      await page.unrouteAll()
    })

    await test.step('under an alarm bar, review gives the image most of the height', async () => {
      await node.post('v1/stations', { line: 'L1', station: 'other', by: 'test' })
      await review.navigate('queue?verdict=REVIEW')
      await expect(page.locator('.alarm-bar')).toBeVisible()
      await review.expectImageDrawn()
      await expect(page.getByRole('figure').last().locator('.image-layer img')).toBeVisible()
      await auditConsole(review, 'jobs-review', { quick: true })
      expect((await review.imagePane.boundingBox())!.height).toBeGreaterThan(0.6 * 800)
    })
  })
})

test.describe('with boards', () => {
  test.use({ nodeSetup: { prepare: (node) => renderBoards(node, 8) } })

  test('an uploaded model is checked on samples, and becomes a product', async ({
    node,
    page,
    review,
  }) => {
    const boards = readBoards(node)
    const { reference } = boards[0]
    const samples = boards.filter((it) => it.reference === reference).map(({ file }) => file)
    const template = readdirSync(node.path('recipes'), { recursive: true, encoding: 'utf8' }).find(
      (it) => it.includes(`${reference}.`),
    )!
    await review.open(node, { hash: 'products?new' })
    await beginProduct(page, 'mine', node.path('recipes', template), /own model/i)
    await review.button('Upload a model').click()
    await review.dialog
      .getByLabel('Choose a folder')
      .setInputFiles(node.path(modelsDir, 'pcb-pair/1'))
    await review.dialog.getByLabel(/name/i).fill('mine')
    await review.button('Read the model').click()
    await confirm(review, 'Upload')

    await expect(review.button('Create product')).toBeDisabled()
    await page.getByLabel('Test image', { exact: true }).setInputFiles(samples)
    await expect(page.getByTestId('try-verdict')).toBeVisible()
    await expect(review.button('Create product'), 'the margin is still open').toBeDisabled()
    await page.getByLabel('Margin that may leave the image, px').fill('6')
    await expect(page.locator('.margin-preview .unseen-margin')).toBeVisible()
    await expect(review.button('Create product')).toBeEnabled()
    await auditConsole(review, 'jobs-own-model')
    await review.button('Create product').click()
    await expect(page.getByText('Active', { exact: true })).toBeVisible()
    const { manifest, model } = await node.get<GetModelResponse>('v1/models/mine/versions/2')
    expect(model?.active).toBe(true)
    expect(await node.cli(['recipes', 'mine'])).toContain('unseen_margin_px: 6')
    expect(manifest.match(/- image: golden\/sample-/g)).toHaveLength(samples.length)
  })
})

test.describe('as an admin', () => {
  test.use({
    operator: '',
    nodeSetup: {
      settings: { 'access.require': 'always' },
      prepare: (node) => renderBoards(node, 3),
      async populate(node) {
        await inspectBoards(node, readBoards(node))
        await node.addUser('root', '--role=admin')
        await node.addUser('eva', '--role=engineer')
      },
    },
  })

  test('a PLC is connected beside its handshake', async ({ node, page, review, newReviewPage }) => {
    const { host, port } = await privateAddress()
    await review.open(node, { hash: 'stations/demo/aoi' })
    await review.logIn('root')
    await review.button('Switch to setup').click()
    await confirm(review, 'Switch to setup')
    await review.button('Connect a PLC').click()
    await review.dialog.getByLabel('Addresses of the PLC').fill('127.0.0.0/8')
    await review.dialog.getByLabel('Type of the PLC’s strings').selectOption('logix')
    await expect(review.dialog.getByLabel('in the low byte')).toBeChecked()
    await auditConsole(review, 'jobs-plc-dialog', { quick: true })
    await review.dialog.getByLabel('Protocol').selectOption('text')
    await review.dialog.getByLabel('Listen on').fill(`${host}:${port}`)
    await confirm(review, 'Open port')
    const plc = connect(port, host).resume()
    const closed = once(plc, 'close')
    plc.write('TRIG SN-77\r\n')
    await expect(card(page, 'PLC handshake')).toContainText('SN-77')
    await card(page, 'PLC connection').scrollIntoViewIfNeeded()
    await auditConsole(review, 'jobs-plc')

    const engineer = await newReviewPage('')
    await engineer.open(node, { hash: 'stations/demo/aoi' })
    await engineer.logIn('eva')
    await expect(engineer.button('Connect a PLC')).toBeDisabled()
    expect((await engineer.page.request.get(`${node.url}v1/backup`)).status()).toBe(403)

    await review.button('Close port').click()
    await confirm(review, 'Close port')
    await closed
  })

  test('a PLC connects by EtherNet/IP with the numbers shown', async ({ node, page, review }) => {
    const { host } = await privateAddress()
    await review.open(node, { hash: 'stations/demo/aoi' })
    await review.logIn('root')
    await review.button('Switch to setup').click()
    await confirm(review, 'Switch to setup')
    await review.button('Connect a PLC').click()
    await review.dialog.getByLabel('Protocol').selectOption('ethernet-ip')
    await review.dialog.getByLabel('Listen on').fill(host)
    await review.dialog.getByLabel('Addresses of the PLC').fill('127.0.0.1')
    await confirm(review, 'Open port')
    const connection = card(page, 'PLC connection')
    await expect(connection).toContainText('No adapter is reporting')
    await node.startAdapter()
    await expect(connection).toContainText('Waiting for the PLC')

    const shown = async (name: string) => {
      const row = await connection.getByRole('row', { name }).innerText()
      const [instance, size] = row.match(/\d+/g)!.map(Number)
      return { instance, size }
    }
    const input = await shown('Input')
    const output = await shown('Output')
    await openConnection(host, { ...input, size: 100 }, output)
    await expect(connection).toContainText('16#0128, because its input size is 400 bytes')
    const stop = announce(host, await openConnection(host, input, output), 'SN-0000077')
    await expect(connection).toContainText('Connected and running')
    await expect(card(page, 'PLC handshake')).toContainText('SN-0000077')
    await connection.scrollIntoViewIfNeeded()
    await auditConsole(review, 'jobs-ethernet-ip')
    stop()
  })

  test('an I/O module is connected, and its wiring is tested', async ({ node, page, review }) => {
    const module = await startIoModule()
    const io = card(page, 'I/O module')
    const signal = (name: string) => io.getByRole('group', { name })
    await review.open(node, { hash: 'stations/demo/aoi' })
    await review.logIn('root')
    await expect(review.button('Connect an I/O module')).toBeDisabled()
    await review.button('Switch to setup').click()
    await confirm(review, 'Switch to setup')
    await review.button('Connect an I/O module').click()
    await review.dialog.getByLabel('Address of the module').fill(module.address)
    await review.dialog.getByLabel('Fastest part change').fill('3000')
    await review.dialog.getByLabel('Watchdog test output').fill('2')
    await auditConsole(review, 'jobs-io-dialog', { quick: true })
    await confirm(review, 'Save')
    await expect(io).toContainText('not ready until the watchdog has been measured')

    await signal('OK output').getByRole('button').click()
    await expect.poll(() => [...module.switchedOn]).toEqual([1])
    await expect(signal('OK output').getByRole('button')).toBeEnabled()
    await signal('Watchdog').getByRole('button').click()
    await expect(io).toContainText('OK lasts at most')
    await expect(signal('Watchdog').getByRole('button')).toBeEnabled()
    await io.evaluate((element) => element.scrollIntoView({ block: 'center' }))
    await auditConsole(review, 'jobs-io')

    await expect(async () => {
      module.pedal = !module.pedal
      await expect(io).toContainText(/Presses seen: [1-9]/, { timeout: 1000 })
    }).toPass()
    await review.button('Remove module').click()
    await confirm(review, 'Remove module')
    await expect(review.button('Connect an I/O module')).toBeEnabled()
  })

  test('a backup is made on the page, with or without images', async ({ node, page, review }) => {
    await review.open(node, { hash: 'system' })
    await review.logIn('root')
    await link(page, 'Backup').click()
    const whole = await download(page, link(page, 'Download backup'), node.path('whole'))
    await page.getByLabel('With the images').uncheck()
    symlinkSync('nowhere', node.path('data/unmounted'))
    const small = await download(page, link(page, 'Download backup'), node.path('small'))
    await card(page, 'Make a backup').getByText('Technical message').click()
    await expect(card(page, 'Make a backup')).toContainText(/damaged files.*unmounted/)
    await auditConsole(review, 'jobs-backup')
    await review.navigate('system/audit')
    await expect(page.getByRole('row', { name: '.tar.zst' })).toHaveCount(2)

    const results = await node.resultsFromCli()
    for (const file of [whole, small]) {
      await withEmptyNode(async (other) => {
        await new Program(
          'assayd',
          ['restore', file, '--set=node.data_dir=data'],
          other.dir,
        ).output()
        expect(existsSync(other.path('data/images'))).toBe(file === whole)
        await other.start()
        await other.waitUntilReady()
        const same = results.map(({ id, judgements }) => ({ id, judgements }))
        expect(await other.resultsFromCli()).toMatchObject(file === whole ? results : same)
      })
    }
  })
})
