// The fixtures of all browser tests.
import { test as base, expect, type BrowserContext } from '@playwright/test'
import { eightBoards } from './boards.ts'
import { maxJitter, waitTimeout } from './environment.ts'
import { NodePool, type AssayNode, type NodeSetup } from './node.ts'
import { ReviewPage } from './review-page.ts'
import { watchWording } from './wording.ts'

interface TestFixtures {
  /** Option: what the node has when the test begins. */
  nodeSetup: NodeSetup
  /** Option: the tests record nothing, so they can all use one node. */
  shareNode: boolean
  /** Option: the name that the browser remembers. With '', the page asks for one. */
  operator: string
  /** The messages with a command, a recipe key or the wrong language. Any of them fails the test. */
  wordingFaults: string[]
  node: AssayNode
  review: ReviewPage
  /** Opens a page in a further browser profile. */
  newReviewPage: (operator: string) => Promise<ReviewPage>
}

/** Runs in the page. Delays three in ten requests and responses by a random time. */
function addJitter(maxDelay: number): void {
  const originalFetch = window.fetch
  const delay = async () => {
    if (Math.random() < 0.3) await new Promise((go) => setTimeout(go, Math.random() * maxDelay))
  }
  window.fetch = async (...request) => {
    await delay()
    return originalFetch(...request).finally(delay)
  }
}

/** Runs in the page. */
function rememberOperator(name: string): void {
  if (!location.host) return // about:blank has no storage
  localStorage.setItem('assay.operator', `${Date.now()} ${name}`)
  // A closed page leaves its claim behind. With one client id, the person's next page takes it over.
  sessionStorage.setItem('assay.client', 'test')
}

async function prepareContext(context: BrowserContext, operator: string): Promise<void> {
  context.on('weberror', (error) => expect.soft(error.error(), 'uncaught error').toBeUndefined())
  if (maxJitter) await context.addInitScript(addJitter, maxJitter)
  if (operator) await context.addInitScript(rememberOperator, operator)
}

export const test = base.extend<TestFixtures, { nodePool: NodePool }>({
  nodeSetup: [eightBoards, { option: true }],
  shareNode: [false, { option: true }],
  operator: ['Li Na', { option: true }],

  nodePool: [
    // oxlint-disable-next-line no-empty-pattern -- Playwright reads the dependencies from the pattern.
    async ({}, provide) => {
      const pool = new NodePool()
      await provide(pool)
      await pool.dispose()
    },
    { scope: 'worker' },
  ],

  node: [
    async ({ nodePool, nodeSetup, shareNode }, provide, testInfo) => {
      const node = await (shareNode ? nodePool.shared(nodeSetup) : nodePool.start(nodeSetup))
      await provide(node)
      if (testInfo.status !== testInfo.expectedStatus) {
        await testInfo.attach('node log', { body: node.log, contentType: 'application/x-ndjson' })
      }
      if (!shareNode) await node.dispose()
    },
    { timeout: 3 * waitTimeout },
  ],

  // oxlint-disable-next-line no-empty-pattern -- Playwright reads the dependencies from the pattern.
  wordingFaults: async ({}, provide) => {
    const faults: string[] = []
    await provide(faults)
    expect(faults, 'messages that are not written for a person').toEqual([])
  },

  review: async ({ page, operator, shareNode, wordingFaults }, provide) => {
    await watchWording(page.context(), wordingFaults)
    // A claim outlasts its test by a minute. The next test's operator would be shown another part.
    if (shareNode) await page.context().route('**/claim?*', (route) => route.abort())
    await prepareContext(page.context(), operator)
    await provide(new ReviewPage(page))
  },

  newReviewPage: async ({ browser, wordingFaults }, provide) => {
    const contexts: BrowserContext[] = []
    await provide(async (operator) => {
      const context = await browser.newContext()
      contexts.push(context)
      await watchWording(context, wordingFaults)
      await prepareContext(context, operator)
      return new ReviewPage(await context.newPage())
    })
    await Promise.all(contexts.map((context) => context.close()))
  },
})

export { expect }
