import { existsSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import { defineConfig } from '@playwright/test'
import { fullSize, screenshotDir, waitTimeout } from './support/environment.ts'

const failuresFile = resolve(import.meta.dirname, '../../build/test-results/browser.txt')

function findChromium(): string {
  // The headless shell comes first: it has no browser windows to draw for each new context.
  const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
  const dirs = (process.env.PATH ?? '').split(delimiter)
  const candidates = names.flatMap((name) => dirs.map((dir) => join(dir, name)))
  const path = process.env.CHROMIUM ?? candidates.find(existsSync)
  if (!path) {
    throw new Error('no Chromium on PATH: run "scripts/setup.sh tests", or set CHROMIUM to one')
  }
  return path
}

export default defineConfig({
  testIgnore: [
    ...(fullSize ? [] : ['plant.spec.ts', 'teach-photos.spec.ts']),
    ...(screenshotDir ? [] : ['screenshots.spec.ts']),
  ],
  outputDir: '../../build/browser-tests',
  reporter: [['list'], ['./support/failure-reporter.ts', { outputFile: failuresFile }]],
  forbidOnly: true,
  retries: 0,
  workers: 2,
  // A test outlasts each of its waits, so that the error names the line that hangs.
  timeout: (fullSize ? 15 : 3) * waitTimeout,
  expect: { timeout: waitTimeout, toPass: { timeout: waitTimeout } },
  use: {
    actionTimeout: waitTimeout,
    navigationTimeout: waitTimeout,
    viewport: { width: 1280, height: 1024 },
    // A node that requires logins serves HTTPS with a self-signed certificate.
    ignoreHTTPSErrors: true,
    // The trace has a DOM snapshot of each step. A screencast would add little, and costs much CPU.
    trace: { mode: 'retain-on-failure', screenshots: false },
    launchOptions: {
      executablePath: findChromium(),
      args: ['--disable-gpu', '--disable-quic'],
    },
  },
})
