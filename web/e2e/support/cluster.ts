// The fixture `cluster`: real nodes that share a PostgreSQL server.
import { cpSync } from 'node:fs'
import { test } from './fixtures.ts'
import { AssayNode, type Settings } from './node.ts'
import { startPostgres } from './postgres.ts'

/** `prepare` writes files into the first node's folder, and the other nodes get a copy of them. */
export const testWithCluster = (
  names: string[],
  prepare: (node: AssayNode) => Promise<void>,
  settings: Settings = {},
) =>
  test.extend<{ cluster: AssayNode[] }>({
    // oxlint-disable-next-line no-empty-pattern -- Playwright reads the dependencies from the pattern.
    cluster: async ({}, provide, testInfo) => {
      const server = await startPostgres()
      const nodes: AssayNode[] = []
      try {
        for (const name of names) {
          const node = new AssayNode({
            'node.name': name,
            'record.url': server.url,
            'listen.cluster': '127.0.0.1:0',
            'cluster.local_ca_file': nodes[0]?.path('ca.pem') ?? 'ca.pem',
            'inference.threads': '1',
            ...settings,
          })
          nodes.push(node)
        }
        await prepare(nodes[0])
        for (const node of nodes.slice(1)) cpSync(nodes[0].dir, node.dir, { recursive: true })
        for (const node of nodes) await node.start()
        for (const node of nodes) await node.waitUntilReady()
        await provide(nodes)
      } finally {
        await testInfo.attach('node logs', { body: nodes.map((node) => node.log).join('\n') })
        await Promise.all(nodes.map((node) => node.dispose()))
        await server.stop()
      }
    },
  })
