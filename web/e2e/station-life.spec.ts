// A station that has no product yet, one that two engineers switch, and one that is no longer used.
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { startAgent } from './support/cameras.ts'
import { expect, test } from './support/fixtures.ts'

test.use({
  viewport: { width: 1366, height: 800 },
  nodeSetup: { prepare: (node) => renderBoards(node, 4) },
})

const place = { line: 'demo', station: 'aoi', by: 'Wang' }

async function confirm(page: Page, verb: string): Promise<void> {
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Reason').fill('the line was dismantled')
  await dialog.getByRole('button', { name: verb, exact: true }).click()
}

test('a live station without a product says so', async ({ node, page, review }) => {
  await node.waitUntilReady()
  mkdirSync(node.path('inbox'))
  writeFileSync(
    node.path('cameras.yaml'),
    'cameras:\n  top: {line: demo, station: aoi, watch: {dir: inbox}}\n',
  )
  startAgent(node)
  await review.open(node, { hash: 'stations/demo/aoi' })
  const state = page.locator('.sheet > .heading .status-label')
  await expect(state).toHaveText('No product')

  const [board] = readBoards(node)
  copyFileSync(board.file, node.path('inbox', `${board.serial}.jpg`))
  await expect(page.locator('.run-rejects')).toContainText('No product set')
  await expect(page.locator('.run-answer')).toContainText('The station has no product.')
  await expect(page.getByRole('main')).not.toContainText('cable')
  await auditConsole(review, 'station-no-product')

  await node.cli(['job', '--line=demo', '--station=aoi', `--recipe=${recipe}`])
  await expect(state).toHaveText('In production')
})

test('an open dialog does not undo a colleague’s switch to setup', async ({
  node,
  page,
  review,
}) => {
  await node.post('v1/stations', place)
  await review.open(node, { hash: 'stations/demo/aoi' })
  await review.button('Go live').click()
  for (const mode of ['live', 'setup']) {
    await node.cli(['stations', mode, 'demo/aoi', '--reason=a new lens'])
  }
  await confirm(page, 'Go live')
  await expect(review.dialog.getByRole('alert')).toContainText(
    'has meanwhile changed the mode to setup',
  )
  expect(await node.get('v1/stations')).toHaveProperty('stations.0.mode', 'STATION_MODE_SETUP')
})

test('a used station is retired, and its findings can still be decided', async ({
  node,
  page,
  review,
}) => {
  await node.waitUntilReady()
  const bad = readBoards(node).find(({ defects }) => defects.length > 0)!
  await inspectBoards(node, [bad])
  await node.cli(['stations', 'setup', 'demo/aoi', '--reason=it is no longer needed'])
  await review.open(node, { hash: 'stations/demo/aoi' })
  const banner = page.locator('.banner')
  await expect(banner).toContainText('demo/aoi')

  await review.button('Retire station').click()
  await auditConsole(review, 'station-retire')
  await confirm(page, 'Retire station')
  const retired = page.getByRole('table', { name: 'Retired stations' })
  await expect(retired).toContainText('the line was dismantled')
  await expect(review.section('All stations')).not.toContainText('demo / aoi')
  await expect(banner).not.toContainText('demo/aoi')
  await auditConsole(review, 'stations-retired')

  const interlock = async () =>
    (await fetch(`${node.url}v1/interlock?line=demo&station=aoi&serial=${bad.serial}`)).status
  expect(await interlock()).toBe(409)
  await retired.getByRole('link').click()
  await expect(review.button('Use again')).toBeVisible()
  await auditConsole(review, 'station-retired')
  await page.getByRole('link', { name: 'Show its results' }).click()
  await expect(review.serial).toHaveText(bad.serial)
  await review.waitUntilDecidable()

  await review.navigate('stations/demo/aoi')
  await review.button('Use again').click()
  await expect(review.button('Go live')).toBeVisible()

  await node.cli(['stations', 'retire', 'demo/aoi', '--reason=sold'])
  expect(await node.cli(['stations', '--retired'])).toMatch(/demo\/aoi.*retired/)
})
