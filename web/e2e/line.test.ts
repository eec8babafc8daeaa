// `make demo-line` with a person at the page.
import { spawn } from 'node:child_process'
import { expect, onTestFinished, test } from 'vitest'
import type { ListResults } from '../src/wire.ts'
import { newPage, patience, press, startBrowser, unmeasured } from './demo.ts'

test('the page shows the board that blocks the line, and a false call releases it as good', async () => {
  const browser = await startBrowser()
  const demo = spawn('../bin/assay-lab', ['hermes', '--stay', '86400'], { env: unmeasured })
  const ended = new Promise((done) => demo.once('exit', done))
  onTestFinished(async () => {
    demo.kill('SIGTERM')
    await ended
    await browser.close()
  })
  let said = ''
  for (const output of [demo.stdout, demo.stderr])
    output.on('data', (more: Buffer) => {
      said += more.toString()
    })
  const says = async (pattern: RegExp) => {
    await expect
      .poll(() => pattern.test(said) || demo.exitCode !== null, { timeout: patience })
      .toBe(true)
    expect(said).toMatch(pattern)
    return pattern.exec(said)![1]
  }
  const address = await says(/(http:\S+\/)\n/)
  const page = await newPage({ browser }, 'Li')
  await page.goto(`${address}?lang=en`)
  await page
    .getByText(
      'Board SN-3 is waiting at demo/aoi. It failed, and the next machine takes good boards only.',
    )
    .waitFor()
  await page.getByRole('button', { name: 'Show board' }).click()
  await page.getByTestId('serial').getByText('SN-3').waitFor()
  const { results } = (await (
    await fetch(`${address}v1/results?serial=SN-3`)
  ).json()) as ListResults
  await press(page, ...results[0].judgements[0].defects.filter((d) => d.called).map(() => 'f'))
  expect(await says(/You have marked.*\n.*FailedBoard=(\d)/)).toBe('1')
})
