// An operator releases a board that blocks an SMT line.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { utimesSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer, type AddressInfo, type Server } from 'node:net'
import { calledDefects } from './support/api.ts'
import { readBoards, recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'
import { FailedBoard, HermesPeer } from './support/hermes.ts'
import type { AssayNode } from './support/node.ts'

test.use({
  nodeSetup: {
    settings: { 'arming.stations': 'demo/aoi' },
    prepare: (node) => renderBoards(node, 1),
  },
})

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Starts `assay hermes hop` between two machines. triggered resolves when it fires the camera. */
async function startLine(node: AssayNode) {
  const ovenServer = createServer()
  const cameraServer = createHttpServer((_, response) => response.end())
  const ovenConnected = once(ovenServer, 'connection')
  const triggered = once(cameraServer, 'request')
  const hop = node.startClient([
    'hermes',
    'hop',
    '--line=demo',
    '--station=aoi',
    '--listen=127.0.0.1:0',
    '--allow=127.0.0.1',
    '--hold=1h',
    '--node-timeout=5m',
    `--upstream=${await listen(ovenServer)}`,
    `--trigger=http://${await listen(cameraServer)}/`,
  ])

  const [host, port] = (await hop.waitForRecord('listen')).listen.split(':')
  const unloader = new HermesPeer(connect(Number(port), host))
  unloader.sendServiceDescription('unloader')
  const oven = new HermesPeer((await ovenConnected)[0])
  await oven.waitFor('ServiceDescription')
  oven.sendServiceDescription('oven')
  await unloader.waitFor('ServiceDescription')
  return { oven, unloader, triggered }
}

test('the page shows the board that blocks the line, and false calls release it as good', async ({
  node,
  page,
  review,
}) => {
  await node.waitUntilReady()
  const { oven, unloader, triggered } = await startLine(node)
  unloader.send('MachineReady', { FailedBoard: FailedBoard.good })
  oven.send('BoardAvailable', {
    BoardId: randomUUID(),
    BoardIdCreatedBy: 'oven',
    FailedBoard: FailedBoard.unknown,
    FlippedBoard: 1,
    TopBarcode: 'SN-3',
  })
  await triggered
  const [{ file, reference }] = readBoards(node)
  // A file's time is its capture time, which must follow the trigger.
  utimesSync(file, new Date(), new Date())
  const camera = { recipe, line: 'demo', station: 'aoi', view: 'top', 'no-serial': true }
  await node.stream([file], { ...camera, reference })

  await review.open(node)
  await expect(page.getByRole('alert')).toContainText(
    'Board SN-3 is waiting at demo/aoi. It failed, and the next machine takes good boards only.',
  )
  expect(unloader.messages('BoardAvailable')).toEqual([])
  await review.button('Show board').click()
  await expect(page.getByLabel('Serial, or its start or end')).toHaveValue('SN-3')
  await expect(review.serial).toHaveText('SN-3')

  await review.press(...calledDefects(await node.result('SN-3')).map(() => 'KeyF'))
  expect(await unloader.waitFor('BoardAvailable')).toContain(`FailedBoard="${FailedBoard.good}"`)
})
