// The first start: New product leads from an empty data directory to a failed part.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from '@playwright/test'
import type { ListAgentsResponse, ListPartsResponse, Result } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { startAgent, startCamera } from './support/cameras.ts'
import { dataDir, screenshotDir, waitTimeout } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, chooseCheck, Journey, openTab, runFolder } from './support/journey.ts'
import { password, type AssayNode } from './support/node.ts'
import { filesIn, markDefects, submit } from './support/teaching.ts'
import { playPlcAndMes, readTutorials } from './support/tutorial.ts'

const plain = { 'recipes.dir': '' }

test.use({ operator: '', viewport: { width: 1280, height: 800 } })

/** Whether a frame shows the simulated camera's bad part. The bore of a good cover is black. */
async function hasBlockedBore(node: AssayNode, { id, image }: Result): Promise<boolean> {
  const pixels = await (await fetch(`${node.url}v1/results/${id}/image`)).bytes()
  return pixels[(image.height / 2) * image.width + image.width / 2] > 70
}

const isKept = (result: Result) => result.image.state === 'IMAGE_STATE_KEPT'

async function verdictsOnBadParts(node: AssayNode): Promise<string[]> {
  const results = (await node.results()).filter(isKept)
  const isBad = await Promise.all(results.map((result) => hasBlockedBore(node, result)))
  return results.filter((_, i) => isBad[i]).map(({ effective }) => effective.verdict)
}

const tryVerdict = (page: Page) => page.getByTestId('try-verdict')
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true })
const question = (page: Page) => page.getByRole('heading', { name: 'What do you want to check?' })

for (const { file, steps } of readTutorials('docs/tutorial.md')) {
  test.describe(file, () => {
    test.use({ nodeSetup: { settings: plain } })

    test('a camera is added, a product is taught and released, and its bad part fails', async ({
      node,
      page,
      review,
    }) => {
      const camera = await startCamera(node)
      const agent = startAgent(node)
      await expect.poll(() => node.get('v1/agents')).toHaveProperty('agents.length', 1)
      const job = await Journey.start(page, node.url)
      const parts = async (query = '') =>
        (await node.get<ListPartsResponse>(`v1/parts?${query}`)).parts
      // Until the last step, the test only uses the page, puts parts before the camera, and reads.

      await test.step('the page opens on New product', async () => {
        await expect(question(page)).toBeVisible()
        await expect(page.getByRole('alert')).toHaveText([''])
        await auditConsole(review, 'start-welcome')
      })

      await test.step('add the camera', async () => {
        await review.button('From a camera').click()
        await review.button('Create station').click()
        await page.getByRole('radio', { name: camera.serial }).click()
        await review.button('Add camera').click()
        await expect(page.getByText('Streaming')).toBeVisible()
        await page.reload()
        await expect(page.getByRole('application')).toContainText('480 × 480 px')
        await auditConsole(review, 'start-camera')
        await expect
          .poll(async () => (await node.results('simulated=only')).some(isKept))
          .toBe(true)
        await review.button('Use the latest image').click()
      })

      await test.step('teach', async () => {
        await page.getByLabel('Product name').fill('cover')
        await chooseCheck(page, /^Surface/)
        await expect(page.getByText('1 good, 0 bad')).toBeVisible()
        await review.button(/^Take the next 20/).click()
        await expect(page.getByText('21 good, 0 bad')).toBeVisible()
        await submit(review, 'Teach')
        await expect(review.section('What the model finds')).toContainText(
          'Not yet tested with bad parts',
        )
        if (screenshotDir) await auditConsole(review, 'start-teach') // teach.spec.ts audits the form
        await submit(review, 'Create product')
      })

      await test.step('go live', async () => {
        expect(await parts(), 'parts of the setup').toEqual([])
        await review.button('Go live').click()
        await expect(review.dialog).toContainText('not yet tested with bad parts')
        await review.dialog.getByRole('button', { name: 'Go live' }).click()
        await expect(link(page, 'Run screen')).toBeVisible()
        const latest = review.section('Latest parts')
        await expect(latest).toContainText('Pass')
      })

      await test.step('a bad part waits for an operator, until such parts fail', async () => {
        const latest = review.section('Latest parts')
        await camera.show('bad')
        await expect.poll(() => verdictsOnBadParts(node)).toContain('VERDICT_REVIEW')
        await expect(latest).not.toContainText('Pass')
        await auditConsole(review, 'start-defect', { quick: true })
        await review.button('Fail parts like this').click()
        await auditConsole(review, 'start-try', { quick: true })
        await review.button('Save and release').click()
        await expect.poll(() => verdictsOnBadParts(node)).toContain('VERDICT_FAIL')
        await expect(latest).toContainText('Fail')
        await camera.show('good')
        await auditConsole(review, 'start-live')
      })

      expect(await verdictsOnBadParts(node)).not.toContain('VERDICT_PASS')
      // The camera runs on, so the first page of all parts may have only good ones by now.
      expect(await parts('verdict=FAIL')).not.toEqual([])
      await job.finish({ clicks: 16 })

      await test.step('the running plant opens on the review', async () => {
        await page.goto(node.url)
        await expect(review.serial.or(page.getByRole('figure')).first()).toBeVisible()
        expect(page.url()).toBe(node.url)
      })

      await test.step('the PLC and the MES get the printed answers', async () => {
        await review.navigate('stations/line-1/station-1')
        await page.getByRole('combobox', { name: 'Trigger' }).selectOption('software')
        await expect(page.getByText('Parts that go by while the camera restarts')).toBeVisible()
        await review.button('Apply').click()
        await review.dialog.getByLabel('Reason').fill('The PLC triggers')
        await review.dialog.getByRole('button', { name: 'Apply' }).click()
        await expect(review.dialog).toBeHidden()
        await playPlcAndMes(node, agent, camera, steps)
      })
    })
  })
}

test.describe('a node without configuration', () => {
  test.use({ nodeSetup: { settings: plain, cameras: true } })

  test('castings are taught from good and bad images, and a folder is run', async ({
    node,
    page,
    review,
  }) => {
    const castings = join(dataDir, 'labelled/casting')
    test.skip(!existsSync(castings), 'set INSPECTION_DATA to the folder that has labelled/casting')
    test.slow()
    const images = (folder: string, n: number) => filesIn(castings, folder).slice(0, n)
    const [first, ...good] = images('train/good', 20)
    const job = await Journey.start(page, node.url)
    await beginProduct(page, 'casting', first, /^Surface/)
    await expect(page.getByText('1 good, 0 bad')).toBeVisible()
    await page.getByLabel('Images of good parts').setInputFiles(good)
    await page.getByLabel('Images of bad parts').setInputFiles(images('train/defect', 10))
    await expect(page.getByText('20 good, 10 bad')).toBeVisible()
    await review.button('Teach').click()
    await job.uncounted(() => markDefects(review))

    // Somebody creates the plant's first station while the teaching runs.
    await node.post('v1/stations', { line: 'L1', station: 'other', by: 'Li' })
    const report = review.section('What the model finds')
    const found = /Missed \d+ of \d+/
    await expect(report).toContainText(found, { timeout: 4 * waitTimeout })
    await expect(page.getByText('20 good, 10 bad')).toBeVisible()
    const [quality] = found.exec(await report.innerText())!
    await submit(review, 'Create product')
    await expect(review.button('Use a folder')).toBeVisible()
    await expect(page.locator('.product-header')).toContainText(quality)
    await auditConsole(review, 'start-sources')

    // The files of both folders have the same names.
    await runFolder(page, [...images('test/good', 12).slice(6), ...images('test/defect', 6)])
    await expect(page.getByRole('region', { name: 'Result' }).locator('rect').first()).toBeVisible()
    await job.finish({ clicks: 18, numbers: 0 })
    const verdicts = (await node.results()).map(({ effective }) => effective.verdict)
    expect(new Set(verdicts)).toEqual(new Set(['VERDICT_PASS', 'VERDICT_REVIEW']))
    await auditConsole(review, 'start-castings')
  })

  test('forms outlast the changes of others, and a rollback says what it removes', async ({
    node,
    page,
    review,
  }) => {
    const apply = async (...checks: string[]) => {
      const recipe = {
        name: 'lamp',
        budget: '10s',
        image: { size: [64, 64] },
        regions: checks.map((name) => ({ name, tool: name, box: [0, 0, 64, 64] })),
        tools: Object.fromEntries(
          checks.map((name) => [name, { brightness: { min: 20, max: 200 } }]),
        ),
      }
      writeFileSync(node.path('lamp.yaml'), JSON.stringify(recipe))
      await node.cli([
        'recipes',
        'apply',
        'lamp.yaml',
        `--base=${checks.length - 1}`,
        '--reason=A check',
      ])
    }
    await Journey.start(page, node.url)
    const image = page.getByLabel('Images of good parts')
    await page.getByLabel('Product name').fill('lamp')
    await image.setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer: Buffer.from('text') })
    await expect(page.getByText('a.png is no readable 8-bit image')).toBeVisible()
    const buffer = await (await page.request.get(`${node.url}v1/sample/good/1`)).body()
    await image.setInputFiles({ name: 'cover.jpg', mimeType: 'image/jpeg', buffer })
    await expect(review.button(/^Is it damaged/)).toBeEnabled()
    await auditConsole(review, 'start-question')
    await review.button('From a camera').click()
    await review.button('Create station').click()
    await page.getByRole('radio', { name: 'IP camera' }).check()
    await page.getByLabel('Stream URL').fill('rtsp://half')

    await test.step('somebody else adds a camera to the station, and takes the name', async () => {
      const [agent] = (await node.get<ListAgentsResponse>('v1/agents')).agents
      const source = { kind: 'watch', device: 'other' }
      await node.post(`v1/agents/${encodeURIComponent(agent.id)}/cameras`, {
        name: 'other',
        line: 'line-1',
        station: 'station-1',
        source,
        by: 'Li',
      })
      await apply('left')
      await expect(page.getByText('Another product has this name.')).toBeVisible()
      await expect(review.button('Cancel')).toBeVisible() // the form has learned of the camera
      await expect(page.getByLabel('Stream URL')).toHaveValue('rtsp://half')
      await expect(page.getByText('cover.jpg ·')).toBeVisible()
    })

    await apply('left', 'right')
    await link(page, 'Products').click()
    const tile = page.getByRole('link', { name: 'lamp Active' })
    await expect(tile).toBeVisible()
    await auditConsole(review, 'products', { quick: true })
    await tile.click()
    const sections = page.getByRole('navigation', { name: 'Sections' }).getByRole('link')
    await expect(sections).toHaveText(['Editor', 'Images', 'Run', 'Versions'])
    await expect(page.locator('.product-header')).toContainText('Active, version 2')
    await openTab(page, 'Versions')
    await review.button('Roll back').click()
    await expect(review.dialog).toContainText('Removes the check “right” (brightness)')
    await auditConsole(review, 'versions-rollback')
  })
})

test.describe('a node that requires logins, as the Debian package installs it', () => {
  test.use({ nodeSetup: { settings: { ...plain, 'access.require': 'always' } } })

  test('the link creates the admin, who tries the sample without any image', async ({
    node,
    page,
    review,
  }) => {
    const file = node.path('data/first-admin.url')
    await expect.poll(() => node.log).toContain('#start?token=')
    const url = readFileSync(file, 'utf8').trim()
    expect(node.log).toContain(url)
    const create = async () => {
      await review.dialog.getByLabel('Name').fill('ada')
      await review.dialog.getByLabel('Password', { exact: true }).fill(password)
      await review.dialog.getByLabel('Password again').fill(password)
      await review.button('Create account').click()
    }

    await test.step('only the link creates the admin', async () => {
      await review.open(node)
      await expect(review.dialog).toContainText('This node has no account yet.')
      await review.navigate('start?token=guessed')
      await create()
      await expect(review.dialog).toContainText('the link is not this node')
      await auditConsole(review, 'start-admin')

      await review.navigate(new URL(url).hash)
      await create()
      await expect(question(page)).toBeVisible()
      expect(page.url()).not.toContain('token')
      await expect.poll(() => existsSync(file)).toBe(false)
      expect(await node.cli(['audit'])).toMatch(/first-admin link.*account\.create +ada/)
    })

    await test.step('the sample is taught and tried, and counts for nothing', async () => {
      await link(page, 'Try the sample').click()
      await expect(page.getByText('20 good, 0 bad')).toBeVisible()
      await page.getByText('Advanced').click()
      await page.getByLabel('Model grade').selectOption('fast')
      await submit(review, 'Teach')
      await submit(review, 'Create product')
      await review.button('Try a good part').click()
      await expect(tryVerdict(page)).toHaveAttribute('data-verdict', 'PASS')

      await page.reload()
      await review.button('Try a bad part').click()
      await review.button('Fail parts like this').click()
      await review.button('Save and release').click()
      await expect(tryVerdict(page)).toHaveAttribute('data-verdict', 'FAIL')
      await auditConsole(review, 'start-sample', { quick: true })
      await expect(link(page, 'Set up your own product')).toBeVisible()
      expect(await node.resultsFromCli('--simulated=include')).toEqual([])
    })

    await test.step('the link is void, and a viewer is not offered New product', async () => {
      await node.addUser('vera', '--role', 'viewer')
      await page.context().clearCookies()
      await page.goto(url)
      await expect(review.dialog).toContainText('This node requires a login.')
      await review.logIn('vera')
      await expect(page.getByRole('link', { name: /^sample-cover/ })).toBeVisible()
      await expect(link(page, 'New product')).toHaveCount(0)
      await auditConsole(review, 'start-viewer')
    })
  })
})
