// The camera panel of the Stations page, with an agent and a simulated GigE Vision camera.
import { readFileSync, writeFileSync } from 'node:fs'
import type { Locator, Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { startAgent, startCamera } from './support/cameras.ts'
import { expect, test } from './support/fixtures.ts'

const station = { line: 'line-3', station: 'aoi-1' }
const hash = 'stations/line-3/aoi-1'

const figure = (page: Page, term: string) =>
  page.locator('.camera-panel dt').getByText(term, { exact: true }).locator('+ dd')
const valueOf = (figure: Locator) => async () => parseFloat(await figure.innerText())

test.describe('an engineer', () => {
  test.use({ nodeSetup: {} })

  test('adds a camera, focuses it, sets it, and removes it', async ({ node, page, review }) => {
    const camera = await startCamera(node)
    const file = () => readFileSync(node.path('cameras.yaml'), 'utf8')
    const image = page.getByRole('application', { name: 'Live image' })
    const number = (name: string) => page.getByRole('spinbutton', { name })
    const apply = async () => {
      await review.button('Apply').click()
      await expect(review.button('Discard')).toBeHidden()
    }

    await node.post('v1/stations', { ...station, by: 'test' })
    await review.open(node, { hash })
    await expect(page.getByText('Waiting for an agent')).toBeVisible()
    await review.screenshot('cameras-no-agent')
    startAgent(node)
    await page.getByRole('radio', { name: camera.serial }).check()
    await auditConsole(review, 'cameras-add')
    await review.button('Add camera').click()
    await expect(image).toContainText('480 × 480 px')

    const setupFrames = () =>
      node.get<{ frames: unknown[] }>(`v1/stations/frames?${new URLSearchParams(station)}`)
    await expect.poll(async () => (await setupFrames()).frames.length).toBeGreaterThan(0)

    await test.step('the focus follows the lens, and a new box resets its peak', async () => {
      const sharp = await valueOf(figure(page, 'Peak'))()
      await camera.show('blur')
      await expect.poll(valueOf(figure(page, 'Share of peak'))).toBeLessThan(30)
      expect(await valueOf(figure(page, 'Peak'))()).toBeGreaterThanOrEqual(sharp)

      await image.scrollIntoViewIfNeeded()
      const { x, y, width } = (await image.locator('canvas').boundingBox())!
      const at = (share: number) => ({ x: x + share * width, y: y + share * width })
      await review.drag(at(0.2), at(0.7))
      await expect.poll(valueOf(figure(page, 'Peak'))).toBeLessThan(sharp / 2)
      await camera.show('sharp')
      await expect.poll(valueOf(figure(page, 'Peak'))).toBeGreaterThan(sharp / 2)
      await page.locator('.camera-panel').evaluate((panel) => panel.scrollIntoView())
      await auditConsole(review, 'cameras')
    })

    await test.step('a click shows true pixels', async () => {
      await image.locator('canvas').click()
      await expect(review.button('True pixels')).toHaveAttribute('aria-pressed', 'true')
      await expect(image.locator('canvas')).toHaveJSProperty('clientWidth', 480)
      await review.button('True pixels').click()
    })

    await test.step('settings reach the camera and the file', async () => {
      await expect(page.getByText('20 to 1,000,000')).toBeVisible()
      await number('Exposure time').fill('400')
      await review.button('Crop to the box').click()
      const size = `${await number('width').inputValue()} × ${await number('height').inputValue()}`
      await apply()
      await expect(image).toContainText(size)
      await expect.poll(valueOf(figure(page, 'Clipped white'))).toBeGreaterThan(10)
      expect(file()).toContain('ExposureTime: 400')
    })

    await test.step('in production a change says what it costs, and needs a reason', async () => {
      const mode = 'STATION_MODE_PRODUCTION'
      await node.post('v1/stations/mode', { ...station, mode, reason: 'ready', by: 'test' })
      const risk = 'Parts that go by while the camera restarts are not inspected.'
      await expect(page.getByText(risk)).toBeVisible()
      await page.getByRole('combobox', { name: 'Trigger' }).selectOption('software')
      await review.button('Apply').click()
      await expect(review.dialog).toContainText(risk)
      await review.screenshot('cameras-confirm')
      const confirm = async (reason: string) => {
        await review.dialog.getByLabel('Reason').fill(reason)
        await page.keyboard.press('Enter')
        await expect(review.dialog).toBeHidden()
      }
      await confirm('ECO-7')

      await review.button('Take an image').click()
      await confirm('test shot')
      await expect(figure(page, 'Images')).toHaveText('1')
      await review.button('Remove camera').click()
      await confirm('moved')
      await expect(page.getByRole('radio', { name: camera.serial })).toBeVisible()
      expect(file()).not.toContain(camera.serial)
      const log = await node.cli(['audit'])
      for (const entry of [/camera\.add/, /camera\.change.*Li Na|Li Na.*camera\.change/]) {
        expect(log).toMatch(entry)
      }
    })
  })
})

test.describe('a viewer', () => {
  test.use({
    operator: '',
    viewport: { width: 820, height: 1180 },
    nodeSetup: { settings: { 'access.require': 'always' } },
  })

  test('sees image, settings and faults, and no password', async ({ node, page, review }) => {
    const camera = await startCamera(node)
    await node.addUser('vera', '--role=viewer')
    await node.cli(['keys', 'create', 'pc', '--role=camera', '--line=line-3', '--out=pc.assay'])
    const cameras = {
      top: { genicam: { device: camera.address } },
      door: { rtsp: { url: 'rtsp://admin:s3cret@127.0.0.1:1/stream' } },
    }
    const config = { ...station, credential: 'pc.assay', nodes: [node.grpcAddress], cameras }
    writeFileSync(node.path('cameras.yaml'), JSON.stringify(config))
    const agent = startAgent(node)
    await review.open(node, { hash })
    await review.logIn('vera')

    const panel = page.locator('.camera-panel')
    const image = panel.getByRole('application')
    await expect(image).toContainText('480 × 480 px')
    await expect(panel.getByRole('spinbutton', { name: 'Exposure time' })).toBeDisabled()
    await expect(panel.getByRole('button', { name: /Apply|Add|Remove/ })).toHaveCount(0)
    await auditConsole(review, 'cameras-viewer')

    await panel.getByRole('button', { name: 'door' }).click()
    await expect(panel).toContainText('connection refused')
    await expect(image.locator('canvas')).toBeHidden()
    await review.screenshot('cameras-away')
    expect((await page.content()) + node.log).not.toContain('s3cret')

    await agent.stop('SIGKILL')
    await expect(panel).toContainText('No camera agent reports a camera')
  })
})
