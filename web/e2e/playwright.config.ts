import { existsSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import { defineConfig } from '@playwright/test'
import { fullSize, screenshotDir, waitTimeout } from './support/environment.ts'

const resultsFile = resolve(import.meta.dirname, '../../build/test-results/playwright.json')

function findChromium(): string {
  // The headless shell comes first: it has no browser windows to draw for each new context.
  const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
  const dirs = (process.env.PATH ?? '').split(delimiter)
  const candidates = names.flatMap((name) => dirs.map((dir) => join(dir, name)))
  const path = process.env.CHROMIUM ?? candidates.find(existsSync)
  if (!path) {
    throw new Error('no Chromium on PATH: run "scripts/setup.sh check", or set CHROMIUM to one')
  }
  return path
}

export default defineConfig({
  testIgnore: [
    ...(fullSize ? [] : ['plant.spec.ts', 'teach-photos.spec.ts']),
    ...(screenshotDir ? [] : ['screenshots.spec.ts']),
  ],
  outputDir: '../../build/browser-tests',
  reporter: [['list'], ['./support/results-reporter.ts', { outputFile: resultsFile }]],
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
    // A trace has a DOM snapshot of each step, which costs much CPU also in the tests that pass. So
    // only a run of single files records one, and a failure in any other run leaves a screenshot.
    trace: { mode: fullSize ? 'retain-on-failure' : 'off', screenshots: false },
    screenshot: 'only-on-failure',
    launchOptions: {
      executablePath: findChromium(),
      args: ['--disable-gpu', '--disable-quic'],
    },
  },
})
