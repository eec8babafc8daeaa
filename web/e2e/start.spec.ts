// The first start: the guide leads from an empty data directory to a rejected part.
import { existsSync, readFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import type { ListPartsResponse, Result } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { startAgent, startCamera } from './support/cameras.ts'
import { screenshotDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { password, type AssayNode } from './support/node.ts'
import { submit } from './support/teaching.ts'

/** As docs/tutorial.md states it. */
const clicksToRejectedPart = 14

const plain = { 'recipes.dir': '' }

test.use({ operator: '', viewport: { width: 1280, height: 860 } })

/** Counts the presses of the mouse button, also across reloads. */
async function countClicks(page: Page): Promise<() => number> {
  let clicks = 0
  await page.exposeFunction('countClick', () => clicks++)
  await page.addInitScript('addEventListener("pointerdown", () => countClick(), true)')
  return () => clicks
}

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
const currentStep = (page: Page) => page.locator('a[aria-current=step]')

test.describe('a node without configuration', () => {
  test.use({ nodeSetup: { settings: plain } })

  test('a camera is added, a product is taught and released, and its bad part is rejected', async ({
    node,
    page,
    review,
  }) => {
    const camera = await startCamera(node)
    startAgent(node)
    const clicks = await countClicks(page)
    const parts = async (query = '') =>
      (await node.get<ListPartsResponse>(`v1/parts?${query}`)).parts
    // From here on, the test only uses the page, puts parts before the camera, and reads.

    await test.step('the page opens on the guide', async () => {
      await review.open(node, { theme: 'light' })
      await expect(review.dialog).toContainText('Welcome to Assay')
      await page.keyboard.type('Eve')
      await review.button('Begin').click()
      await expect(currentStep(page)).toContainText('Get images')
      await expect(page.getByRole('banner')).toContainText('Not set up')
      await expect(page.getByRole('alert')).toHaveText([''])
      await auditConsole(review, 'start-welcome')
    })

    await test.step('add the camera', async () => {
      await review.button('Create station').click()
      await page.getByRole('radio', { name: camera.serial }).click()
      await review.button('Add camera').click()
      await expect(page.getByText('Streaming')).toBeVisible()
      await page.reload()
      await expect(page.getByRole('application')).toContainText('480 × 480 px')
      await auditConsole(review, 'start-camera')
      await link(page, 'Continue').click()
    })

    await test.step('teach', async () => {
      await page.getByLabel('Product name').click()
      await page.keyboard.type('cover')
      await review.button('Take the next 20 frames').click()
      await expect(page.getByText('20 of 20 chosen')).toBeVisible()
      await submit(review, 'Teach')
      await expect(page.getByText('Nothing is saved yet.')).toBeVisible()
      await expect(review.section('What the model finds')).toContainText(
        /What it misses is unknown.*make fine/,
      )
      if (screenshotDir) await auditConsole(review, 'start-teach') // teach.spec.ts audits the form
      await submit(review, /^Create (product|despite warnings)$/)
      await expect(currentStep(page)).toContainText('Try it')
    })

    await test.step('try a bad part, and release a reject threshold', async () => {
      await camera.show('bad')
      const showsBadPart = async () => {
        const latest = (await node.results('simulated=only&page_size=10')).find(isKept)
        return latest && hasBlockedBore(node, latest)
      }
      await expect.poll(showsBadPart).toBe(true)
      await review.button('Try the camera’s latest frame').click()
      await expect(tryVerdict(page)).toHaveAttribute('data-verdict', 'REVIEW')
      await camera.show('good')
      await auditConsole(review, 'start-try')
      await review.button('Release this threshold').click()
      await expect(tryVerdict(page)).toHaveAttribute('data-verdict', 'FAIL')
      await link(page, 'Continue').click()
    })

    await test.step('go live', async () => {
      expect(await parts(), 'parts of the setup').toEqual([])
      await review.button('Go live').click()
      await expect(review.dialog).toContainText('has never found an independent defect')
      await review.dialog.getByRole('button', { name: 'Go live' }).click()
      await expect(page.getByText('line-1 / station-1 is live')).toBeVisible()
      const latest = review.section('Latest parts')
      await expect(latest).toContainText('Pass')
      await camera.show('bad')
      await expect.poll(() => verdictsOnBadParts(node)).toContain('VERDICT_FAIL')
      await expect(latest).toContainText('Fail')
      await camera.show('good')
      await auditConsole(review, 'start-live')
    })

    expect(await verdictsOnBadParts(node)).not.toContain('VERDICT_PASS')
    // The camera runs on, so the first page of all parts may have only good ones by now.
    expect(await parts('verdict=FAIL')).not.toEqual([])
    expect(clicks()).toBe(clicksToRejectedPart)

    await test.step('the running plant opens on the review', async () => {
      await page.goto(node.url)
      await expect(review.serial.or(page.getByRole('figure')).first()).toBeVisible()
      expect(page.url()).toBe(node.url)
    })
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
      await expect(page.getByRole('banner')).toContainText('Not set up')
      await review.navigate('start?token=guessed')
      await create()
      await expect(review.dialog).toContainText('the link is not this node')
      await auditConsole(review, 'start-admin')

      await review.navigate(new URL(url).hash)
      await create()
      await expect(currentStep(page)).toContainText('Get images')
      expect(page.url()).not.toContain('token')
      await expect.poll(() => existsSync(file)).toBe(false)
      expect(await node.cli(['audit'])).toMatch(/first-admin link.*account\.create +ada/)
    })

    await test.step('the sample is taught and tried, and counts for nothing', async () => {
      await link(page, 'Try the sample').click()
      await expect(page.getByText('20 of 20 chosen')).toBeVisible()
      await page.getByLabel('Model grade').selectOption('fast')
      await submit(review, 'Teach')
      await submit(review, 'Create product')
      await review.button('Try a good part').click()
      await expect(tryVerdict(page)).toHaveAttribute('data-verdict', 'PASS')

      await page.reload()
      await review.button('Try a bad part').click()
      await review.button('Release this threshold').click()
      await expect(tryVerdict(page)).toHaveAttribute('data-verdict', 'FAIL')
      await link(page, 'Continue').click()
      await expect(link(page, 'Set up your own product')).toBeVisible()
      expect(await node.resultsFromCli('--simulated=include')).toEqual([])
    })

    await test.step('the link is void, and a viewer is not offered the guide', async () => {
      await node.addUser('vera', '--role', 'viewer')
      await page.context().clearCookies()
      await page.goto(url)
      await expect(review.dialog).toContainText('This node requires a login.')
      await review.logIn('vera')
      await expect(page.getByText('An engineer with access to all lines can set up')).toBeVisible()
      await expect(link(page, 'Get started')).toHaveCount(0)
      await auditConsole(review, 'start-viewer')
    })
  })
})
