// On a node that requires logins, people see only their own lines, and no other site acts for them.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Page } from '@playwright/test'
import type { ListResultsResponse } from '../src/wire.gen.ts'
import { decisionsOf, Kind } from './support/api.ts'
import { inspectBoards, readBoards, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import { password, type AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'

test.use({
  operator: '',
  nodeSetup: {
    settings: { 'access.require': 'always' },
    prepare: (node) => renderBoards(node, 4),
    async populate(node) {
      for (const line of ['L3', 'L4']) await inspectBoards(node, readBoards(node), { line })
      for (const name of ['anna', 'li']) await node.addUser(name, '--role=reviewer', '--line=L3')
    },
  },
})

async function logInByApi(page: Page, node: AssayNode): Promise<void> {
  const data = { name: 'anna', password }
  await expect(await page.request.post(`${node.url}v1/login`, { data })).toBeOK()
}

/** Confirms the open logout dialog. */
async function confirmLogout(review: ReviewPage): Promise<void> {
  // The old page may ask for a password too, just before it reloads.
  const reloaded = review.page.waitForEvent('load')
  await review.button('Log out').click()
  await reloaded
  await expect(review.dialog.getByLabel('Password')).toBeVisible()
}

/** The part of RequestInit that can be passed into the page. */
type PlainRequest = { method?: string; headers?: Record<string, string>; body?: string }

/** Sends a request from within the page, with the cookies and headers that the browser adds. */
function fetchInPage(page: Page, path: string, init?: PlainRequest) {
  return page.evaluate(
    async (request) => {
      const response = await fetch(request.path, request.init)
      return { status: response.status, body: await response.text() }
    },
    { path, init },
  )
}

test('a person logs in, sees only their line, and logs out', async ({ node, page, review }) => {
  const status = async (path: string, init?: PlainRequest) =>
    (await fetchInPage(page, path, init)).status

  await review.open(node)
  await review.logIn('anna', 'wrong horse')
  await expect(page.getByText('Name or password is wrong.')).toBeVisible()
  await review.logIn('anna')
  await expect(review.defects.first()).toBeVisible()

  const visible: ListResultsResponse = JSON.parse((await fetchInPage(page, '/v1/results')).body)
  expect(new Set(visible.results.map((r) => r.key.line))).toEqual(new Set(['L3']))

  const all = await node.resultsFromCli()
  const own = `/v1/results/${all.find((r) => r.key.line === 'L3')!.id}`
  const foreign = `/v1/results/${all.find((r) => r.key.line === 'L4')!.id}`
  for (const suffix of ['', '/image', '/view?width=64']) {
    expect(await status(own + suffix)).toBe(200)
    expect(await status(foreign + suffix)).toBe(404)
  }

  // Nobody decides under another name.
  const dispositions = [{ id: 'd1', kind: Kind.judgedGood }]
  const body = JSON.stringify({ operator: 'somebody else', dispositions })
  expect(await status(`${own}/dispositions`, { method: 'POST', body })).toBe(403)

  await review.chooseInMenu('Log out')
  await confirmLogout(review)
  expect(await status(`${own}/image`)).toBe(401)
})

test('a person changes their password, and stays logged in', async ({ node, page, review }) => {
  await logInByApi(page, node)
  await review.open(node)
  await review.chooseInMenu('Change password')
  const change = async (old: string) => {
    await page.getByLabel('Old password').fill(old)
    for (const field of await page.getByLabel('New password').all()) await field.fill('a new horse')
    await review.button('Change password').click()
  }
  await change('wrong horse')
  await expect(page.getByText('The old password is wrong.')).toBeVisible()
  await change(password)
  await review.button('Continue').click()
  await expect(review.dialog).toBeHidden()
  expect((await fetchInPage(page, '/v1/me')).status).toBe(200)

  await node.cli(['users', 'passwd', 'anna'], { input: 'a new horse\na third horse\n' })
  expect((await fetchInPage(page, '/v1/me')).status).toBe(401)
})

test('an unsent decision outlasts a logout, and only its author sends it', async ({
  node,
  page,
  review,
}) => {
  const recorded = async () => (await node.resultsFromCli()).flatMap(decisionsOf).sort()

  await review.blockDecisions()
  await review.open(node)
  await review.logIn('anna')
  await review.waitUntilDecidable()
  const annasSerial = await review.currentSerial()
  await review.press('Shift+KeyD')
  await review.chooseInMenu('Log out')
  await expect(review.dialog).toContainText('Decisions not recorded yet: 1.')
  await confirmLogout(review)
  await page.unrouteAll()

  await review.logIn('li')
  await expect(page.getByText('Decisions by anna not recorded yet: 1.')).toBeVisible()
  // Which board the page offers by itself depends on when Anna's claims expire.
  await review.queueItems.filter({ hasNotText: annasSerial }).last().click()
  await review.press('KeyS')
  await expect.poll(recorded).toEqual([[Kind.inconclusive, 'li']])
  await review.chooseInMenu('Log out')
  await confirmLogout(review)

  await review.logIn('anna')
  await expect.poll(recorded).toEqual([
    [Kind.inconclusive, 'li'],
    [Kind.judgedBad, 'anna'],
  ])
})

test.describe('with a session', () => {
  test.use({ shareNode: true })

  test('a late 401 from before the login does not keep the login dialog open', async ({
    node,
    page,
    review,
  }) => {
    await logInByApi(page, node)
    const recipeRequest = await review.holdRequest('**/v1/recipes/**')
    await review.open(node)
    await expect(review.userButton).toBeVisible()

    const userRequest = await review.holdRequest('**/v1/me')
    await (await recipeRequest()).fulfill({ status: 401, json: { message: 'no valid credential' } })
    await expect(review.dialog.getByLabel('Password')).toBeVisible()
    await (await userRequest()).continue()
    await expect(review.userButton).toBeVisible()
    await expect(review.dialog).toBeHidden()
  })

  test('another site cannot act for a person who is logged in', async ({ node, page }) => {
    await logInByApi(page, node)
    // The browser lets another server of this machine call the node, so the node itself must refuse.
    const otherSite = createServer((_, response) => {
      response.setHeader('Content-Type', 'text/html').end('<p>another site</p>')
    })
    await once(otherSite.listen(0, '127.0.0.1').unref(), 'listening')
    await page.goto(`http://127.0.0.1:${(otherSite.address() as AddressInfo).port}/`)
    otherSite.close()

    const logoutUrl = `${node.url}v1/logout`
    const response = page.waitForResponse(logoutUrl)
    await page.evaluate(async (url) => {
      await fetch(url, { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(() => {})
    }, logoutUrl)
    expect((await response).status()).toBe(403)
    await expect(await page.request.get(`${node.url}v1/me`)).toBeOK()
  })
})
