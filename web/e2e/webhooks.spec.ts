// An admin connects a webhook in the page, and tells keys from accounts in the audit log.
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'

test.use({
  operator: '',
  viewport: { width: 1366, height: 800 },
  nodeSetup: {
    settings: { 'access.require': 'always' },
    prepare: (node) => renderBoards(node, 1),
    populate: (node) => node.addUser('erik', '--role=admin'),
  },
})

test('a webhook that is added in the page gets signed parts', async ({ node, page, review }) => {
  const messages: { headers: IncomingHttpHeaders; body: string }[] = []
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      messages.push({ headers: request.headers, body })
      response.end()
    })
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/parts`

  await review.open(node, { hash: 'system/deliveries' })
  await review.logIn('erik')
  await review.button('Add a webhook').click()
  await review.dialog.getByLabel('Name').fill('mes')
  await review.dialog.getByLabel('Address').fill('mes.plant')
  await review.dialog.getByLabel('Reason').fill('a new MES')
  await review.button('Add').click()
  await expect(review.dialog.getByRole('alert')).toContainText('Write the address like')
  await review.screenshot('webhook-refused')
  await review.dialog.getByLabel('Address').fill(url)
  await auditConsole(review, 'webhook-form')
  await review.button('Add').click()
  const secret = await page.getByRole('textbox', { name: 'The secret of mes' }).inputValue()
  await auditConsole(review, 'webhook-secret')
  await review.button('Close').last().click()

  const [board] = readBoards(node)
  await inspectBoards(node, [board])
  await expect.poll(() => messages).not.toEqual([])
  const [{ headers, body }] = messages
  const signature = createHmac('sha256', Buffer.from(secret.replace('whsec_', ''), 'base64'))
    .update(`${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`)
    .digest('base64')
  expect(headers['webhook-signature']).toBe(`v1,${signature}`)
  expect(JSON.parse(body)).toHaveProperty('serial', board.serial)
  await expect(review.section('mes')).toContainText('Up to date')

  // The commands that the page shows must work as they stand.
  await page.getByText('Brokers, folders and filters').click()
  await auditConsole(review, 'webhook-list')
  const commands = await page.locator('.fold code').allInnerTexts()
  expect(commands).toHaveLength(2)
  for (const command of commands) {
    await node.cli(command.match(/"[^"]*"|\S+/g)!.slice(1))
  }

  await review.button('Remove').click()
  await review.dialog.getByLabel('Reason').fill('the MES is gone')
  await review.dialog.getByRole('button', { name: 'Remove' }).click()
  await expect(page.getByText('No webhook, broker or folder gets results yet.')).toBeVisible()
})

test('a key and an account cannot be taken for each other', async ({ node, page, review }) => {
  await node.cli(['keys', 'create', 'erik', '--role=admin', '--out=erik.assay'])
  await node.cli([
    '--addr',
    node.grpcAddress,
    '--as=erik.assay',
    'keys',
    'create',
    'mes',
    '--role=mes',
    '--out=mes.assay',
  ])
  await review.open(node, { hash: 'system/audit?actor=erik' })
  await review.logIn('erik')
  await expect(page.getByRole('cell', { name: 'key:erik', exact: true })).toBeVisible()

  await review.navigate('system/access')
  await review.button(/^Add (a )?user$/).click()
  await review.dialog.getByLabel('Name').fill('Erik')
  await review.dialog.getByLabel('Password').fill('another password')
  await review.button('Add').click()
  await expect(review.dialog.getByRole('alert')).toContainText('The name “erik” is in use')
})
