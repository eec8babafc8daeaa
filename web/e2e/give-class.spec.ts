// An operator gives a flagged region or object its class. See docs/how-to/review.md.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Page } from '@playwright/test'
import type { GetTestSetResponse } from '../src/wire.gen.ts'
import { audit } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'

test.use({ viewport: { width: 1280, height: 800 }, nodeSetup: { settings: { 'recipes.dir': '' } } })

const [blue, red, yellow, green] = ['#4f82e9', '#ef5a50', '#e8d040', '#3fbe5f']

/** Runs in the page, and draws a row of caps on a dark belt. Each cap has a square of 160 px. */
function drawCaps({ colours, n }: { colours: string[]; n: number }): string {
  const size = { width: 160 * colours.length, height: 160 }
  const canvas = Object.assign(document.createElement('canvas'), size)
  const context = canvas.getContext('2d')!
  context.fillStyle = '#23272d'
  context.fillRect(0, 0, size.width, size.height)
  for (const [i, colour] of colours.entries()) {
    const x = 160 * i + 80 + 4 * Math.sin(2.3 * n)
    const y = 80 + 4 * Math.sin(3.7 * n)
    for (const [radius, fill] of [
      [50, colour],
      [32, '#fff3'],
    ] as const) {
      context.fillStyle = fill
      context.beginPath()
      context.arc(x, y, radius, 0, 7)
      context.fill()
    }
  }
  return canvas.toDataURL().split(',')[1]
}

async function render(page: Page, file: string, colours: string[], n: number): Promise<string> {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, await page.evaluate(drawCaps, { colours, n }), 'base64')
  return file
}

/** Teaches the product "caps". Its classes Blue (1) and Red (2) pass, and Yellow (3) fails. */
async function teachCaps(node: AssayNode, page: Page): Promise<void> {
  for (const [name, colour] of Object.entries({ Blue: blue, Red: red, Yellow: yellow })) {
    for (let n = 0; n < 6; n++) {
      await render(page, node.path('caps', name, `${name}-${n}.png`), [colour], n)
    }
  }
  const flags = ['--name=caps', '--classes', '--pass=Blue,Red', '--release', '--reason=test']
  await node.cli(['teach', ...flags, node.path('caps')])
  await node.waitUntilReady()
}

const chooser = (page: Page) => page.getByRole('group', { name: 'Which class is it?' })

/** The verdict of a part, and each decision as its kind, its class and its class number. */
async function outcome(node: AssayNode, serial: string): Promise<string[]> {
  const { effective, dispositions } = await node.result(serial)
  const decisions = dispositions.map(
    (it) => `${it.kind.replace('DISPOSITION_KIND_', '')} ${it.class} ${it.classNumber}`,
  )
  return [effective!.verdict, ...decisions]
}

test('an operator gives an unsure part its class with one key', async ({ node, page, review }) => {
  test.slow()
  await teachCaps(node, page)
  for (const n of [1, 2, 3]) {
    const file = await render(page, node.path(`odd-${n}.png`), [green], n)
    await node.stream([file], { recipe: 'caps' })
  }
  await node.waitForImages()
  await review.open(node)

  await test.step('the page shows the classes with examples, and why it asks', async () => {
    await review.waitUntilDecidable()
    await expect(chooser(page)).toContainText(/no example of|more than one class/)
    await expect(chooser(page).getByRole('button').first()).toContainText('Likeliest')
    for (const name of [/^R Blue Passes/, /^T Red Passes/, /^1 Yellow Fails/]) {
      const example = chooser(page).getByRole('button', { name }).locator('img')
      await expect(example).not.toHaveJSProperty('naturalWidth', 0)
    }
    await audit(review, 'give-class')
  })

  const decide = async (key: string) => {
    await review.waitUntilDecidable()
    const serial = await review.currentSerial()
    await review.press(key)
    await expect.poll(async () => (await outcome(node, serial)).length).toBe(2)
    return outcome(node, serial)
  }
  expect(await decide('t')).toEqual(['VERDICT_PASS', 'FALSE_CALL Red 2'])
  expect(await decide('1')).toEqual(['VERDICT_FAIL', 'REAL Yellow 3'])
  expect(await decide('v')).toEqual(['VERDICT_FAIL', 'REAL no_class 0'])

  await test.step('only a class that an engineer has confirmed is taught', async () => {
    const taught = async () => {
      const { items } = await node.get<GetTestSetResponse>('v1/testsets/caps?page_size=100')
      return items.flatMap((it) => (it.result ? it.classes.map(({ name }) => name + it.use) : []))
    }
    expect(await taught()).toEqual([])
    await page.goto(`${node.url}?lang=en#products/caps`)
    await review.button('Classes and examples').click()
    await review.button('Go through them').click()
    const offered = page.getByRole('list', { name: 'Examples' }).getByRole('button')
    await expect(offered).toHaveCount(2)
    await review.screenshot('give-class-offered')
    await offered.filter({ hasText: 'Operator: Red' }).press('Enter')
    await review.button('Done').click()
    await expect.poll(taught).toEqual(['RedIMAGE_USE_TEACHING'])
  })
})

const looseCaps = `name: loose
budget: 10m
image: {size: [640, 160]}
tools:
  find: {count: {find_only: true, object: bright, min_contrast: 25, min_area_px: 1000}}
  kind:
    model: caps
    sort:
      - {name: Blue, number: 1, pass: true}
      - {name: Red, number: 2, pass: true}
      - {name: Yellow, number: 3}
regions:
  - {name: belt, tool: find, box: [0, 0, 640, 160]}
  - {name: cap, tool: kind, each: {of: belt, max: 8, size_px: [160, 160]}}
`

test('a decision concerns one of the flagged objects', async ({ node, page, review }) => {
  test.slow()
  await teachCaps(node, page)
  writeFileSync(node.path('loose.yaml'), looseCaps)
  await node.cli(['recipes', 'apply', '--reason=test', node.path('loose.yaml')])
  await node.waitUntilReady()
  const file = await render(page, node.path('tray.png'), [blue, green, red, yellow], 0)
  await node.stream([file], { recipe: 'loose' })
  await node.waitForImages()
  await review.open(node)

  const cards = page.locator('.defect-card')
  const selected = page.locator('.defect-card[aria-current=true]')
  await review.waitUntilDecidable()
  await expect(cards).toHaveCount(2)
  await expect(page.getByTestId('passed-object')).toHaveCount(2)
  await expect(selected).toContainText('Object 4')
  await review.press('ArrowRight')
  await expect(selected).toContainText('Object 2')
  await review.screenshot('give-class-objects')

  // The unsure object gets a class that passes, and the other flagged object still stops the frame.
  await review.press('r')
  await expect.poll(() => outcome(node, 'tray')).toEqual(['VERDICT_FAIL', 'FALSE_CALL Blue 1'])
  const { judgements, dispositions } = await node.result('tray')
  expect(judgements[0].defects.find(({ id }) => id === dispositions[0].defectId)?.object).toBe(2)
  await expect(selected).toContainText('Object 4')
  await review.press('t')
  await expect
    .poll(() => outcome(node, 'tray'))
    .toEqual(['VERDICT_PASS', 'FALSE_CALL Blue 1', 'FALSE_CALL Red 2'])
})
