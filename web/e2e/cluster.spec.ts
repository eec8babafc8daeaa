// The charts of System > Nodes, with three real nodes and with the mocked answers of sixteen.
import { writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import type { ListNodesResponse, NodeActivity } from '../src/wire.gen.ts'
import { auditConsole } from './support/audit.ts'
import { inspectBoards, readBoards, recipe, renderBoards } from './support/boards.ts'
import { testWithCluster } from './support/cluster.ts'
import { expect, test } from './support/fixtures.ts'
import { mockJson } from './support/mocks.ts'

test.use({
  viewport: { width: 1440, height: 1080 },
  nodeSetup: { prepare: (node) => renderBoards(node, 4) },
})

/**
 * This product needs no model, so that even a busy machine keeps up with the cameras. Each camera
 * repeats one image, and a node never forwards an image that it has found to be a repeat. So only
 * the kill can move this load.
 */
const lampRecipe = `name: lamp
budget: 1m
image: {size: [640, 640], refuse_repeated: true}
regions: [{name: middle, tool: light, box: [200, 200, 400, 400]}]
tools:
  light: {brightness: {min: 1, max: 254}}
`

const columns = { rate: 0, busy: 1, wait: 2, batch: 3, forwards: 4 }
const rowOf = (page: Page, node: string) =>
  page
    .getByRole('table', { name: 'Work of the nodes' })
    .getByRole('row', { name: new RegExp(`^${node} `) })
const cellOf = (page: Page, node: string, column: keyof typeof columns) =>
  rowOf(page, node).getByRole('cell').nth(columns[column])
const valueOf = async (...cell: Parameters<typeof cellOf>) =>
  parseFloat(await cellOf(...cell).innerText())

/** The heights of the steps in a node's chart of the rate, in percent of the scale, oldest first. */
async function heightsOf(page: Page, node: string): Promise<number[]> {
  const path = await cellOf(page, node, 'rate').locator('.outline').getAttribute('d')
  return [...path!.matchAll(/ (\d+)h/g)].map(([, y]) => 100 - Number(y))
}

const withCluster = testWithCluster(['pc1', 'pc2', 'pc3'], async (node) => {
  await renderBoards(node, 2)
  writeFileSync(node.path('recipes/lamp.yaml'), lampRecipe)
})

withCluster(
  'when one of three nodes is killed, the charts of the others rise',
  async ({ cluster: [pc1, pc2, pc3], page, review }) => {
    await review.open(pc1, { hash: 'system/nodes' })
    const survivors = ['pc1', 'pc2']
    for (const name of [...survivors, 'pc3']) {
      await expect(cellOf(page, name, 'rate')).toHaveText('0')
    }

    const stream = ['stream', '--loop=0', '--no-serial', '--budget=10m', '--quiet']
    const cameras = [pc1, pc2].map((standby, i) =>
      pc1.startClient([
        ...stream,
        '--recipe=lamp',
        '--rate=5',
        `--camera=cam${i}`,
        `--node=${pc3.grpcAddress},${standby.grpcAddress}`,
        readBoards(pc1)[i].file,
      ]),
    )
    await expect(async () => {
      expect(await valueOf(page, 'pc3', 'rate')).toBeGreaterThan(7)
      for (const name of survivors) expect(await valueOf(page, name, 'rate')).toBeLessThan(2)
    }).toPass()

    await pc3.stop('SIGKILL')
    const killed = Date.now()
    for (const name of survivors) {
      await expect.poll(() => valueOf(page, name, 'rate'), { intervals: [100] }).toBeGreaterThan(3)
      await expect.poll(async () => (await heightsOf(page, name)).at(-1)).toBeGreaterThan(0)
    }
    await expect(rowOf(page, 'pc3')).toContainText('No answer')
    console.log(`The page showed the new load ${Date.now() - killed} ms after the kill.`)
    expect(Math.max(...(await heightsOf(page, 'pc3'))), 'the dead node’s history').toBeGreaterThan(
      0,
    )
    await Promise.all(cameras.map((camera) => camera.stop('SIGKILL')))

    // This camera sends as fast as it can, so its node needs help.
    const references = readBoards(pc1).map(({ serial, reference }) => `${serial}.jpg,${reference}`)
    writeFileSync(pc1.path('images/frames.csv'), ['file,reference', ...references].join('\n'))
    const flood = pc1.startClient([...stream, `--recipe=${recipe}`, 'images'])
    await expect(cellOf(page, 'pc1', 'forwards')).toContainText('→ pc2')
    await expect.poll(() => valueOf(page, 'pc2', 'batch')).toBeGreaterThanOrEqual(1)
    await expect.poll(() => valueOf(page, 'pc2', 'busy')).toBeGreaterThan(20)
    await expect.poll(() => valueOf(page, 'pc1', 'wait')).toBeGreaterThan(0)
    await expect(page.getByText('The database may lack results of node pc3')).toHaveCount(1)
    await review.screenshot('cluster-en')
    await flood.stop('SIGKILL')
    await expect(review.section('pc2')).toContainText(/judged for other nodes[1-9]/)
    expect(await pc2.cli(['status'])).toMatch(/frames +[1-9]\d* judged for other nodes/)
    await auditConsole(review, 'cluster-3', { quick: true })
  },
)

/** Ten minutes of a node. pc1 has a GPU, and the other nodes have sent it more for the last three minutes. */
function mockedActivity(name: string, index: number, seconds: number): NodeActivity {
  const now = Math.floor(Date.now() / 1000)
  const time = (age: number) => new Date(1000 * (now - age)).toISOString()
  const intervals = Array.from({ length: seconds }, (_, i): NodeActivity['intervals'][number] => {
    const age = seconds - 1 - i
    const load = (age < 180 ? 0.8 : 0.5) + 0.1 * Math.sin(age / 17 + index)
    const frames = Math.round(load * (index ? 30 : 140))
    return {
      end: time(age),
      seconds: 1,
      frames,
      productionFrames: frames,
      waitSeconds: frames * load * (index ? 0.04 : 0.004),
      batches: index ? frames : 25,
      samples: frames,
      busySeconds: index ? { cpu: load } : { cpu: load / 3, 'cuda:0': load },
      forwarded: index ? { pc1: 7, ...(index === 1 && { pc3: 3, pc4: 1, pc5: 1 }) } : {},
      kept: 21,
      lines: [
        { line: 'caps', device: index ? 'cpu' : 'cuda:0', seconds: index ? load : 0.25 },
        ...(index ? [] : [{ line: 'boards', device: 'cuda:0', seconds: load - 0.25 }]),
      ],
    }
  })
  return { name, now: time(0), intervals, error: '' }
}

test('the charts suit a single node, and sixteen nodes', async ({ node, page, review }) => {
  await node.waitUntilReady()
  await review.open(node, { hash: 'system/nodes' })
  await inspectBoards(node, readBoards(node))
  await expect.poll(async () => Math.max(...(await heightsOf(page, 'demo')))).toBeGreaterThan(0)
  await expect(cellOf(page, 'demo', 'forwards')).toHaveCount(0)
  await auditConsole(review, 'cluster-1', { quick: true })

  const names = Array.from({ length: 16 }, (_, i) => `pc${i + 1}`)
  const [real] = (await node.get<ListNodesResponse>('v1/nodes')).nodes
  await mockJson(page, '**/v1/nodes', {
    nodes: names.map((name) => ({ ...real, name })),
    codedWarnings: [],
  })
  await page.route('**/v1/activity?*', (route) => {
    const seconds = Number(new URL(route.request().url()).searchParams.get('seconds'))
    return route.fulfill({
      json: { nodes: names.map((name, i) => mockedActivity(name, i, seconds)) },
    })
  })
  await expect(review.section('Work of the nodes')).toContainText('Last 10 min')
  await expect(cellOf(page, 'pc1', 'busy')).toContainText('cuda:0')
  await expect(cellOf(page, 'pc2', 'forwards')).toHaveText('→ pc1 7→ pc3 3→ 2 more 2')
  await expect(rowOf(page, 'pc16')).toBeInViewport()
  const shares = review.section('Device time used by each line')
  await expect(shares.getByRole('row', { name: /^pc1 · cuda:0 / })).toContainText('caps 25 %')
  const judgedBy = review.section('Who judged whose images')
  await expect(judgedBy).toContainText('Last 10 min')
  await expect(judgedBy.getByRole('row', { name: /^pc3 / })).toContainText(/\(25 %\).*\(75 %\)/)
  await auditConsole(review, 'cluster-16', { quick: true })
})
