// The node of `make run`, which needs no login and runs its own camera agent.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { ListAgentsResponse } from '../src/wire.gen.ts'
import { auditConsole, axeViolations } from './support/audit.ts'
import { drawCircles } from './support/circles.ts'
import { textModel } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, saveAndRelease } from './support/journey.ts'
import { password } from './support/node.ts'
import { Program } from './support/program.ts'

const recipe = `name: washer
image: {size: [320, 240]}
px_per_mm: 10
reference: {folder: templates}
keep: {pass: all}
regions: [{name: rim, tool: outer, box: [60, 20, 260, 220]}]
tools:
  outer:
    gauge: {measure: diameter, object: dark, unit: mm, nominal: 16, tolerance: 0.2, max_deviation: 0.2,
            caliper: {pick: strongest}, grey_outside: [0, 255], two_point_px: none}
budget: 40s
`

/** Runs in the page. */
function drawLabel(): string {
  const canvas = Object.assign(document.createElement('canvas'), { width: 480, height: 160 })
  const pen = canvas.getContext('2d')!
  pen.fillStyle = 'gainsboro'
  pen.fillRect(0, 0, canvas.width, canvas.height)
  Object.assign(pen, { fillStyle: '#222', font: '36px sans-serif', textAlign: 'center' })
  pen.fillText('KEEP DRY', 240, 93)
  return canvas.toDataURL('image/jpeg').split(',')[1]
}

test.use({ viewport: { width: 1280, height: 800 }, nodeSetup: { cameras: true } })

test('the values of a folder appear wherever its verdicts do', async ({ node, page, review }) => {
  const draw = async (file: string, ...circles: number[][]) =>
    writeFileSync(node.path(file), await page.evaluate(drawCircles, circles), 'base64')
  const place = { line: 'L1', station: 'gauge', by: 'Li' }
  const setJob = async (job: object) =>
    expect(await page.request.put(`${node.url}v1/job`, { data: { ...place, ...job } })).toBeOK()
  const burr = /^Edge deviation 0\.\d+ mm/
  const named = /rim: Edge deviation 0\.\d+ mm, limit 0\.2/

  await test.step('a folder is inspected', async () => {
    mkdirSync(node.path('templates'))
    await draw('templates/part.png', [16, 12, 16])
    writeFileSync(node.path('washer.yaml'), recipe)
    await node.cli(['recipes', 'apply', 'washer.yaml', '--reason=new'])
    await node.post('v1/stations', place)
    await setJob({ recipe: 'washer', lot: 'W-1' })
    const agents = async () => (await node.get<ListAgentsResponse>('v1/agents')).agents
    await expect.poll(agents).toHaveLength(1)
    const [{ id }] = await agents()
    const add = (device: string) =>
      node.post(`v1/agents/${encodeURIComponent(id)}/cameras`, {
        ...place,
        name: 'top',
        source: { kind: 'watch', device, paced: true },
      })
    await expect(add('../data/new')).rejects.toThrow('reads only folders in')
    await add('samples')
    await node.cli(['stations', 'live', 'L1/gauge', '--reason=ready'])
    for (let i = 1; i <= 20; i++) {
      await draw(`assay-cameras/samples/W${i}.png`, [
        15.9 + i / 100,
        12,
        16 + 0.03 * Math.sin(i * i),
      ])
    }
    await expect.poll(() => node.results()).toHaveLength(20)
    await draw('assay-cameras/samples/W21.png', [16, 12, 16], [24, 12, 0.8])
  })

  await test.step('the run screen', async () => {
    await review.open(node, { hash: 'run/L1/gauge' })
    const screen = page.getByRole('region', { name: 'Run screen' })
    await expect(screen.getByRole('group')).toHaveText([burr, /^Diameter/])
    await expect(screen).toContainText('ProductwasherLotW-1')
    await expect(screen.getByRole('link')).toHaveText(named)
    await expect(screen.locator('.run-answer')).toContainText(named)
    await auditConsole(review, 'local-run', { quick: true })
    await screen.getByRole('link').click()
  })

  await test.step('Review', async () => {
    await expect(review.details.getByRole('group').first()).toHaveText(burr)
    await expect(review.details).toContainText(named)
    await expect(review.details).not.toContainText(/threshold|1 h/)
    await expect(page.getByRole('figure').nth(1)).toContainText('Template')
    await auditConsole(review, 'local-review', { quick: true })
  })

  await test.step('the lot report, also after the product was retired', async () => {
    await setJob({})
    await node.cli(['recipes', 'retire', 'washer', '--reason=sold out', '--force'])
    await review.navigate('line?line=L1&lot=W-1')
    const diameter = page.getByRole('article', { name: 'Diameter (rim)' })
    await expect(diameter.getByRole('cell')).toHaveText(['21', '0', /mm/, /^\d\.\d\d$/, /\d/])
    await expect(page.getByRole('figure', { name: /^Histogram/ })).toHaveCount(2)
    await auditConsole(review, 'local-lot', { quick: true, findFaults: axeViolations })
  })

  await test.step('the agent ends with a node that is killed', async () => {
    await node.stop('SIGKILL') // returns once the standard error that both share is closed
  })
})

test('the one-time link makes an admin, who installs the text model', async ({
  node,
  page,
  review,
}) => {
  await review.open(node, { hash: 'system/backup' })
  await expect(page.getByText('Create an admin account first.')).toBeVisible()
  await auditConsole(review, 'local-no-admin', { quick: true })
  await expect(node.post('v1/first-admin', { name: 'eve', password })).rejects.toThrow('401')

  const link = readFileSync(node.path('data/first-admin.url'), 'utf8').trim()
  await expect.poll(() => node.log).toContain(link)
  const tab = await page.context().newPage()
  await tab.goto(link)
  await tab.getByRole('dialog').getByLabel('Name').fill('ada')
  await tab.getByLabel('Password', { exact: true }).fill(password)
  await tab.getByLabel('Password again').fill(password)
  await tab.getByRole('button', { name: 'Create account' }).click()
  await expect(page.getByRole('link', { name: /^Download/ })).toBeVisible()
  await tab.close()
  await expect.poll(() => existsSync(node.path('data/first-admin.url'))).toBe(false)
  await expect(node.get('v1/backup')).rejects.toThrow('403')

  // A session that has ended leaves the page usable, and the login is offered where it is needed.
  const [cookie] = await page.context().cookies()
  await page.context().addCookies([{ ...cookie, value: 'ended' }])
  await page.reload()
  await review.navigate('products?new')
  writeFileSync(node.path('label.jpg'), await page.evaluate(drawLabel), 'base64')
  await beginProduct(page, 'label', node.path('label.jpg'), /^Print/)
  await review.button('Install the text model').click()
  await review.button('Log in as admin').click()
  await review.logIn('ada')

  const files = page.getByLabel('Choose files')
  await files.setInputFiles({ name: 'inference.onnx', mimeType: '', buffer: Buffer.from('<html>') })
  await review.button('Upload and install').click()
  await expect(review.dialog.getByRole('alert')).toContainText('no text model')
  await auditConsole(review, 'local-install', { quick: true })
  await files.setInputFiles(textModel)
  await review.button('Upload and install').click()
  await expect(review.dialog).toBeHidden()
  const pane = (await page.getByRole('application').boundingBox())!
  const at = (right: number, down: number) => ({
    x: pane.x + right * pane.width,
    y: pane.y + pane.height / 2 + down * pane.width,
  })
  await review.drag(at(0.2, -0.05), at(0.8, 0.05))
  await expect(page.getByRole('group', { name: 'Text read' })).toContainText(/KEEP ?DRY/)
  await saveAndRelease(page)
  expect(await node.cli(['recipes', 'label'])).toMatch(/model: text-\w{12}/)

  await review.navigate('system/addons')
  await expect(page.getByText(/text-\w{12} · installed by ada/)).toBeVisible()
  await auditConsole(review, 'local-addons', { quick: true })
})

test('a restored node gets its cameras back when an admin confirms the takeover', async ({
  node,
  page,
  review,
}) => {
  const place = { line: 'L1', station: 'press', by: 'Li' }
  const agents = async () => (await node.get<ListAgentsResponse>('v1/agents')).agents
  const assayd = (command: string) =>
    new Program('assayd', ['--set=node.data_dir=data', command, 'backup'], node.dir).output(0)
  await node.addUser('ada', '--role=admin')
  await node.post('v1/stations', place)
  await expect.poll(agents).toHaveLength(1)
  await node.post(`v1/agents/${encodeURIComponent((await agents())[0].id)}/cameras`, {
    ...place,
    name: 'top',
    source: { kind: 'watch', device: 'samples' },
  })
  await node.cli(['keys', 'create', 'left', '--role=engineer'])
  await assayd('backup')
  await node.stop('SIGTERM')
  for (const lost of ['data', 'assay-cameras']) rmSync(node.path(lost), { recursive: true })
  await assayd('restore')
  await node.start()

  await review.open(node, { hash: 'stations' })
  const logIn = page.getByRole('link', { name: 'Log in as an admin to confirm' })
  await expect(logIn).toBeVisible()
  await auditConsole(review, 'takeover-no-admin', { quick: true })
  await logIn.click()
  await review.button('Log in as admin').click()
  await review.logIn('ada')
  await expect(page.getByText('copy that agent’s cameras.yaml yourself')).toBeVisible()
  await auditConsole(review, 'takeover', { quick: true })
  expect(await agents()).toEqual([])
  await review.button('Confirm takeover').click()
  const revived = review.dialog.getByRole('row', { name: 'left Key Engineer' })
  await expect(revived).toBeVisible()
  await auditConsole(review, 'takeover-credentials', { quick: true })
  await review.dialog.getByRole('link', { name: 'Users and keys' }).click()
  await review.button('Revoke: left').click()
  await review.dialog.getByLabel('Reason').fill('Has left')
  await review.dialog.getByRole('button', { name: 'Revoke', exact: true }).click()
  await expect(review.dialog).toBeHidden()
  await review.button('Confirm takeover').click()
  await expect(review.dialog.getByRole('row', { name: 'ada User Admin' })).toBeVisible()
  await expect(revived).toBeHidden()
  await review.dialog.getByRole('button', { name: 'Confirm takeover' }).click()
  await expect(page.getByText('has not taken over')).toBeHidden()
  await expect.poll(agents).toMatchObject([{ cameras: [{ name: 'top', state: 'streaming' }] }])
})
