// The camera panel of the Stations page, with an agent and a simulated GigE Vision camera.
import { readFileSync, writeFileSync } from 'node:fs'
import type { Locator, Page } from '@playwright/test'
import { audit, auditConsole } from './support/audit.ts'
import { startAgent, startCamera } from './support/cameras.ts'
import { expect, test } from './support/fixtures.ts'

const station = { line: 'line-3', station: 'aoi-1' }
const hash = 'stations/line-3/aoi-1'
const cover = `name: cover
budget: 1m
image: {size: [480, 480], refuse_repeated: false}
regions: [{name: face, tool: finish, box: [0, 0, 480, 480]}]
tools: {finish: {brightness: {min: 20, max: 240}}}
`

const figure = (page: Page, term: string) =>
  page
    .locator('.camera-panel:visible dt')
    .getByText(term, { exact: true })
    .locator('+ dd')
    .filter({ visible: true })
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

    await test.step('a product gets its own exposure beside the live image', async () => {
      const applyRecipe = (yaml: string, ...flags: string[]) => {
        writeFileSync(node.path('cover.yaml'), yaml)
        return node.cli(['recipes', 'apply', 'cover.yaml', '--reason=a test', ...flags])
      }
      const mean = valueOf(figure(page, 'Mean'))
      const ownMean = await mean()
      await applyRecipe(cover)
      await review.navigate('products/cover')
      await review.button('Camera').click()
      await number('Exposure time').fill('5')
      await expect(page.getByText('use 20 to 1000000')).toBeVisible()
      await number('Exposure time').fill('60')
      await expect.poll(mean).toBeLessThan(0.75 * ownMean)
      await expect(async () => {
        await review.button('Try this image').click()
        await expect(page.locator('.filmstrip li')).not.toHaveCount(0, { timeout: 6000 })
      }).toPass()
      await expect(
        page
          .locator('.filmstrip li')
          .first()
          .getByTitle(/: pass$/i),
      ).toBeVisible()
      await audit(review, 'exposure')

      // The gate would block this change without the trial.
      await applyRecipe(`${cover}camera_settings: {'*': {exposure_us: 60, gain: 0}}`, '--base=1')
      await review.navigate(hash)
      await expect.poll(mean).toBeGreaterThan(0.85 * ownMean)
      expect(file()).not.toContain('ExposureTime')
    })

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
      await page.locator('.camera-panel:visible').evaluate((panel) => panel.scrollIntoView())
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

test.describe('an engineer with an IP camera', () => {
  test.use({ nodeSetup: {} })

  test('gives the camera a trigger and a delay', async ({ node, page, review }) => {
    const cameras = { door: { rtsp: { url: 'rtsp://127.0.0.1:1/stream' } } }
    const config = { ...station, nodes: [node.grpcAddress], cameras }
    writeFileSync(node.path('cameras.yaml'), JSON.stringify(config, null, 2))
    await node.post('v1/stations', { ...station, by: 'test' })
    startAgent(node)
    await review.open(node, { hash })

    const panel = page.locator('.camera-panel:visible')
    await expect(panel).toContainText('Every image counts as a part')
    await panel.getByRole('combobox', { name: 'Trigger' }).selectOption('Software')
    await panel.getByRole('spinbutton', { name: 'Delay of the images' }).fill('400')
    await review.button('Apply').click()
    await expect(review.button('Take an image')).toBeVisible()
    expect(readFileSync(node.path('cameras.yaml'), 'utf8')).toContain('400ms')
    await expect(panel.getByRole('spinbutton', { name: 'Delay of the images' })).toHaveValue('400')
    await review.screenshot('cameras-trigger')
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

    const panel = page.locator('.camera-panel:visible')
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
