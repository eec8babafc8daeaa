// The alarm bar on every view, and the console's System page.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import type { ListNodesResponse } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import { mockJson } from './support/mocks.ts'
import { password, type AssayNode } from './support/node.ts'
import { Program } from './support/program.ts'
import type { ReviewPage } from './support/review-page.ts'

test.use({
  operator: '',
  shareNode: true,
  viewport: { width: 1280, height: 900 },
  nodeSetup: {
    settings: {
      'access.require': 'always',
      'alarms.rules': '[{kind: consumer_failing, for: 1ms}]',
      'delivery.webhooks': '[{name: mes, url: "http://127.0.0.1:9/parts", secret_file: secret}]',
    },
    async prepare(node) {
      await renderBoards(node, 2)
      writeFileSync(node.path('secret'), Buffer.alloc(32, 'assay').toString('base64'))
    },
    async populate(node) {
      await inspectBoards(node, readBoards(node), { line: 'line-1' })
      const roles = { root: 'admin', erik: 'engineer', vera: 'viewer' }
      for (const [name, role] of Object.entries(roles)) await node.addUser(name, `--role=${role}`)
    },
  },
})

async function openAs(name: string, review: ReviewPage, node: AssayNode, hash: string) {
  const data = { name, password }
  await expect(await review.page.request.post(`${node.url}v1/login`, { data })).toBeOK()
  await review.open(node, { hash })
}

const barOf = (page: Page) => page.locator('.alarm-bar')

async function submit(review: ReviewPage, button: string, reason?: string) {
  if (reason) await review.dialog.getByLabel('Reason').fill(reason)
  await review.dialog.getByRole('button', { name: button, exact: true }).click()
  await expect(review.dialog).toBeHidden()
}

test('an engineer tunes a rule, and deals with a camera that vanishes', async ({
  node,
  page,
  review,
}) => {
  await openAs('erik', review, node, 'system/alarms')
  await review.button('Edit: Camera away, Whole plant').click()
  await review.dialog.getByLabel('Time, s').fill('0.5')
  await auditConsole(review, 'system-rule', { quick: true })
  await submit(review, 'Save', 'a fast line')
  await review.button('Add an exception').click()
  await review.dialog.getByLabel('Line').fill('lab')
  await review.dialog.getByLabel('Raise this alarm').uncheck()
  await submit(review, 'Save', 'cameras come and go there')
  await expect(page.getByRole('row', { name: /Camera away lab Off/ })).toBeVisible()

  mkdirSync(node.path('watched'), { recursive: true })
  const flags = ['--watch=watched', '--line=line-1', '--station=aoi', '--camera=top']
  const address = `--addr=unix:${node.path('data/control.sock')}`
  const camera = new Program('assay', [address, 'stream', `--recipe=${recipe}`, ...flags], node.dir)
  try {
    await expect.poll(() => node.log).toContain('"camera":"top"')
    await review.navigate('line')
    // A fault proves that the node watches the camera, before it is killed.
    rmSync(node.path('watched'), { recursive: true })
    await expect(barOf(page)).toContainText('line-1/aoi: Camera top is away.')
  } finally {
    await camera.stop('SIGKILL')
  }
  await barOf(page).getByRole('button', { name: 'Acknowledge' }).click()
  await expect(barOf(page)).toContainText('1 acknowledged')

  await review.navigate('system/alarms')
  const active = review.section('Active alarms')
  await expect(active).toContainText('Acknowledged by erik')
  await auditConsole(review, 'system-alarms', { quick: true })
  await review.button('Mark camera as removed').click()
  await submit(review, 'Forget camera', 'dismantled')
  await expect(active).not.toContainText('Camera top')
  await expect(barOf(page)).not.toContainText('stopped')
  await expect(page.getByRole('row', { name: /Cleared.*Camera top is away.*erik/ })).toBeVisible()

  await review.navigate('system/audit')
  await page.getByLabel('Action').fill('settings')
  await page.getByLabel('Who').fill('erik')
  await review.button('Filter').click()
  await expect(page.getByRole('row')).toHaveCount(3)
  await page.getByRole('row', { name: 'a fast line' }).getByRole('button').click()
  await expect(review.dialog.locator('.added').last()).toContainText('500ms')
  await auditConsole(review, 'system-entry', { quick: true })
  await review.button('Close').click()
  await review.navigate('system/audit')
  await expect(page.getByRole('row', { name: /erik alarm.acknowledge/ })).toBeVisible()
  await auditConsole(review, 'system-audit', { quick: true })
  const exported = page.waitForEvent('download')
  await page.getByRole('link', { name: 'Export all' }).click()
  expect(readFileSync(await (await exported).path(), 'utf8')).toContain('dismantled')
  await review.button('Verify').click()
  await review.dialog.getByRole('button', { name: 'Verify' }).click()
  await expect(review.dialog).toContainText('The log is intact.')
})

test('an admin manages users and keys, and sends parts again', async ({ node, page, review }) => {
  await openAs('root', review, node, 'system/access?new=camera&line=line-1&station=aoi')
  await review.dialog.getByLabel('Name').fill('top')
  await auditConsole(review, 'system-new-key', { quick: true })
  await review.button('Add').click()
  const saved = page.waitForEvent('download')
  await review.button('Download top.assay').click()
  await (await saved).saveAs(node.path('top.assay'))
  const file = JSON.parse(readFileSync(node.path('top.assay'), 'utf8'))
  expect(file).toMatchObject({ role: 'camera', lines: ['line-1'], station: 'aoi' })
  const headers = { authorization: `Bearer ${file.key}` }
  const status = async () => (await page.request.get(`${node.url}v1/me`, { headers })).status()
  expect(await status()).toBe(200)
  await auditConsole(review, 'system-file', { quick: true })
  await review.button('Close').click()
  await expect(page.locator('body')).not.toContainText(file.key)

  await review.button('Add a user').click()
  await review.dialog.getByLabel('Name').fill('li')
  await review.dialog.getByLabel('Password').fill(password)
  await submit(review, 'Add')
  await expect(page.getByRole('row', { name: /root.*The only admin/ })).toBeVisible()
  await auditConsole(review, 'system-access', { quick: true })
  await review.button('Remove: li').click()
  await submit(review, 'Remove', 'left')
  await expect(review.button('Remove: li')).toBeHidden()
  await review.button('Revoke: top').click()
  await submit(review, 'Revoke', 'lost')
  expect(await status()).toBe(401)

  await review.navigate('system/deliveries')
  await expect(review.section('mes')).toContainText(/Failing since.*Parts waiting2/)
  await review.button('Send again').click()
  await review.dialog.getByLabel('Parts inspected since').fill('2020-01-01T00:00')
  await submit(review, 'Send again')
  await auditConsole(review, 'system-deliveries', { quick: true })
  expect(await node.cli(['audit'])).toMatch(/key\.revoke.*lost|lost.*key\.revoke/)
})

test('a viewer sees the state, and no control that would be refused', async ({
  node,
  page,
  review,
}) => {
  const refused: string[] = []
  page.on('response', (response) => response.status() === 403 && refused.push(response.url()))
  await openAs('vera', review, node, '')
  await expect(barOf(page)).toContainText('Results do not reach mes.')
  await expect(review.button('Acknowledge')).toHaveCount(0)
  await page.getByRole('link', { name: 'System', exact: true }).click()
  const shown = {
    Alarms: 'Camera away',
    Deliveries: 'Parts waiting',
    'Users and keys': 'Only an admin',
    'Audit log': 'Only admins and engineers',
    Nodes: 'Free space',
  }
  const main = page.getByRole('main')
  for (const [name, text] of Object.entries(shown)) {
    await main.getByRole('link', { name }).click()
    await expect(main).toContainText(text)
    await expect(main.getByRole('button')).toHaveCount(0)
  }
  expect(refused).toEqual([])

  const { nodes }: ListNodesResponse = await (await page.request.get(`${node.url}v1/nodes`)).json()
  const cluster = [{ ...nodes[0], name: 'a' }, { name: 'c' }]
  await mockJson(page, '**/v1/nodes', { nodes: cluster, codedWarnings: [] })
  await expect(review.section('c')).toContainText('Not running')
  await auditConsole(review, 'system-nodes', { quick: true })
})

test('a warning is shown once, at its subject, and leads to its remedy', async ({
  node,
  page,
  review,
  wordingFaults,
}) => {
  await openAs('erik', review, node, '')
  await review.navigate('system/nodes')
  const failing = page.locator('li:has(> [data-problem=CONSUMER_FAILING])')
  await expect(failing).toContainText('Sending to mes has failed since 20')
  await failing.getByText('Technical message').click()
  await expect(failing).toContainText('connection refused')

  const listed: ListNodesResponse = await (await page.request.get(`${node.url}v1/nodes`)).json()
  const { stations } = await (await page.request.get(`${node.url}v1/stations`)).json()
  const station = `${stations[0].line}/${stations[0].station}`
  const warn = (code: string, params: Record<string, string>, text: string) =>
    listed.nodes[0].status!.codedWarnings.push({ code, params, text, subject: '' })
  warn('LIGHT_CHANGED', { station, camera: 'top', darker: '27' }, 'one model')
  warn('LIGHT_CHANGED', { station, camera: 'top', darker: '26' }, 'another model')
  warn('THRESHOLDS_STALE', { recipe }, 'stale')
  await page.route('**/v1/nodes', (route) => route.fulfill({ json: listed }))
  const light = page.locator('[data-problem=LIGHT_CHANGED]:visible')
  const stale = page.locator('[data-problem=THRESHOLDS_STALE]:visible')
  await page.getByText('Warnings that are shown on a station or product').click()
  await expect(light).toHaveCount(1)
  await auditConsole(review, 'system-warnings')
  await light.locator('+ a').click()
  await expect(page.locator('.station-page').locator(light)).toContainText('27 % darker')
  await expect(stale).toHaveCount(0)
  await review.screenshot('station-warning')
  await review.navigate(`products/${recipe}/revisions`)
  await expect(stale).toHaveCount(1)
  await expect(light).toHaveCount(0)
  expect(wordingFaults).toEqual([])

  // A newer node's code falls back to its text. This also proves that the tests notice a command and a key.
  warn('NEWER', {}, "run 'assay mend reject_at'")
  await review.navigate('system/nodes')
  await expect(page.getByText("run 'assay mend reject_at'")).toBeVisible()
  await expect.poll(() => wordingFaults.join()).toContain('a shell command')
  await expect.poll(() => wordingFaults.join()).toContain('a recipe key: {"text"')
  wordingFaults.length = 0
})

test('fifty alarms take one row', async ({ node, page, review }) => {
  const alarms = Array.from({ length: 50 }, (_, i) => ({
    id: `${i}`,
    kind: i % 2 ? 'camera_away' : 'no_frames',
    line: 'line-1',
    station: `station-${i}`,
    subject: 'top',
    event: '1',
    raisedAt: '2026-01-01T08:00:00Z',
    ...(i < 3 && { acknowledgedBy: 'li', acknowledgedAt: '2026-01-01T08:05:00Z' }),
  }))
  const stoppedStations = [
    { line: 'line-2', station: 'aoi', cause: 'RECIPE', reason: 'no recipe is ready' },
    { line: 'line-2', station: 'new', cause: 'SETUP', reason: '' },
  ]
  const health = JSON.stringify({ ready: true, reasons: [], stoppedStations })
  // Without this event, the page takes the end of the mocked stream for a lost node.
  const status = `id: 1\nevent: status\ndata: {"open": 2, "held": 0, "claims": []}\n\n`
  await mockJson(page, '**/v1/alarms', { alarms })
  await page.route('**/v1/results/watch?*', (route) =>
    route.fulfill({
      contentType: 'text/event-stream',
      body: `${status}id: 1\nevent: health\ndata: ${health}\n\n`,
    }),
  )
  await mockJson(page, '**/readyz', JSON.parse(health))
  await openAs('erik', review, node, '')
  await expect(barOf(page)).toContainText('47 new alarms1 stopped3 acknowledged1 in setup')
  expect((await barOf(page).boundingBox())!.height).toBeLessThan(52)
  await auditConsole(review, 'system-bar', { quick: true })

  await barOf(page).getByTitle('Alarms and stations').click()
  await expect(review.dialog.getByRole('listitem')).toHaveCount(52)
  await expect(review.button('Close')).toBeFocused()
  await auditConsole(review, 'system-list', { quick: true })
  const sent = page.waitForRequest('**/v1/alarms/acknowledge')
  await review.button('Acknowledge all 47').click()
  expect((await sent).postDataJSON().ids).toHaveLength(47)
  await review.button('Open the station').last().click()
  await expect(page).toHaveURL(/#stations\/line-2\/new$/)
})

test('on a phone, each tab has room for its title', async ({ node, page, review }) => {
  await page.setViewportSize({ width: 390, height: 800 })
  await openAs('root', review, node, 'system/alarms')
  const tabs = page.getByRole('navigation', { name: 'System' }).getByRole('link')
  await expect(tabs.first()).toBeVisible()
  await review.screenshot('system-phone')
  const squeezed = await tabs.evaluateAll((all) =>
    all.filter((tab) => tab.scrollWidth > tab.clientWidth).map((tab) => tab.textContent),
  )
  expect(squeezed).toEqual([])
})
