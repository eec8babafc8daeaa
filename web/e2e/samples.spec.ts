// Files that are moved into a station's folder keep their dates.
import { renameSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import { addLamp, drawLamp, type Lamp } from './support/lamp.ts'
import type { AssayNode } from './support/node.ts'

test.use({ viewport: { width: 1366, height: 800 }, timezoneId: 'Europe/Berlin' })

const settings = { 'stats.time_zone': 'Asia/Shanghai' }
const longAgo = new Date('2026-03-02T01:30:00Z')

/** Moves the image of a lamp into a folder, as a file manager does. */
async function moveIn(node: AssayNode, page: Page, folder: string, kind: Lamp, date: Date) {
  const name = `${kind}-${date.getTime()}.png`
  writeFileSync(node.path(name), await drawLamp(page, kind))
  utimesSync(node.path(name), date, date)
  renameSync(node.path(name), join(folder, name))
}

const latestParts = (page: Page) =>
  page.getByRole('list', { name: 'Latest parts' }).getByRole('listitem')

test.describe('with logins', () => {
  test.use({
    operator: '',
    nodeSetup: {
      cameras: true,
      settings: { ...settings, 'access.require': 'always' },
      prepare: addLamp,
    },
  })

  test('a node keeps its cameras, and judges old samples', async ({ node, page, review }) => {
    await node.addUser('eve', '--role=engineer')
    await review.open(node, { hash: 'products/lamp/run' })
    await review.logIn('eve')
    await review.button('Use a folder').click()
    const folder = await page.getByTestId('folder').innerText()
    await moveIn(node, page, folder, 'good', longAgo)
    await expect(latestParts(page)).toHaveText([/^Pass/])
    await moveIn(node, page, folder, 'bad', longAgo)
    await expect(latestParts(page)).toHaveText([/^Fail/, /^Pass/])
  })
})

test.describe('on a running line', () => {
  test.use({ nodeSetup: { settings, prepare: addLamp } })

  test('an old file passes no part, and its date is named', async ({ node, page, review }) => {
    await node.waitUntilReady()
    node.startClient(['stream', '--line=L1', '--station=top', '--recipe=lamp', '--watch', 'camera'])
    await review.open(node, { hash: 'products/lamp/run' })
    await moveIn(node, page, node.path('camera'), 'good', new Date())
    await expect(latestParts(page)).toHaveText([/^Pass/])

    await moveIn(node, page, node.path('camera'), 'good', longAgo)
    const cause = 'The image file is dated 2026-03-02 09:30'
    await expect(page.getByRole('region', { name: 'Result' })).toContainText(cause)
    await auditConsole(review, 'samples-old-file', { quick: true })
    await review.navigate('run/L1/top')
    await expect(page.getByTestId('answer')).toHaveText('Error')
    await expect(page.locator('.run-answer')).toContainText(cause)
    await review.screenshot('samples-old-file-run')
  })
})
