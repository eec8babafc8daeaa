// What the tests of the Products tab share.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'
import { productTexts } from '../src/products/text.ts'

export interface TeachingNode {
  http: string
  stop(): Promise<void>
}

/** Starts a node without recipes, in dir/data and dir/recipes. */
export async function startNode(dir: string, ...settings: string[]): Promise<TeachingNode> {
  mkdirSync(join(dir, 'recipes'))
  const node = spawn(
    '../bin/assayd',
    [
      'listen.grpc=127.0.0.1:0',
      'listen.http=127.0.0.1:0',
      'inference.measure=0s',
      'images.min_free=0',
      `node.data_dir=${dir}/data`,
      `recipes.dir=${dir}/recipes`,
      'recipes.scan_every=100ms',
      ...settings,
    ].flatMap((s) => ['--set', s]),
    { stdio: ['ignore', 'ignore', 'pipe'] },
  )
  let log = ''
  const http = await new Promise<string>((found, failed) => {
    node.stderr.on('data', (more: Buffer) => {
      const up = /msg="node is up".* http=(\S+)/.exec((log += more.toString()))
      if (up) found(up[1])
    })
    node.on('exit', (code) => failed(new Error(`the node ended with ${code}:\n${log}`)))
  })
  return {
    http,
    async stop() {
      if (node.kill('SIGTERM')) await once(node, 'exit')
    },
  }
}

/** Drops JPEG or PNG files on the form of a new product. */
export async function drop(page: Page, paths: string[]): Promise<void> {
  const dataTransfer = await page.evaluateHandle(
    (files) => {
      const dropped = new DataTransfer()
      for (const [name, type, data] of files)
        dropped.items.add(
          new File([Uint8Array.from(atob(data), (c) => c.charCodeAt(0))], name, { type }),
        )
      return dropped
    },
    paths.map((f) => [
      basename(f),
      f.endsWith('.png') ? 'image/png' : 'image/jpeg',
      readFileSync(f, 'base64'),
    ]),
  )
  await page.dispatchEvent('.drop', 'drop', { dataTransfer })
  await page.getByText(productTexts.en.chosen(paths.length, paths.length)).waitFor()
}

/** Presses a button, and fails at once if the node refuses its request. */
export async function submit(page: Page, name: string | RegExp): Promise<string> {
  const [response] = await Promise.all([
    page.waitForResponse((r) => r.request().method() === 'POST' && r.url().includes('/products')),
    page.getByRole('button', { name, exact: true }).click(),
  ])
  const body = await response.text()
  expect(response.ok(), body).toBe(true)
  return body
}
