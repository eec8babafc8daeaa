// An operator gives a flagged region or object its class. See docs/how-to/review.md.
import type { Page } from '@playwright/test'
import type { GetTestSetResponse } from '../src/wire.gen.ts'
import { audit } from './support/audit.ts'
import { renderCaps, teachCaps, teachLooseCaps } from './support/caps.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'

test.use({ viewport: { width: 1280, height: 800 }, nodeSetup: { settings: { 'recipes.dir': '' } } })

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
    const file = await renderCaps(page, node.path(`odd-${n}.png`), ['Green'], n)
    await node.stream([file], { recipe: 'caps' })
  }
  await node.waitForImages()
  await review.open(node)

  await test.step('the page shows the classes with examples, and why it asks', async () => {
    await review.waitUntilDecidable()
    await expect(chooser(page)).toContainText(/no example of|more than one class/)
    await expect(chooser(page).getByRole('button').first()).toContainText('Likeliest')
    for (const name of [/^R Blue Pass/, /^T Red Pass/, /^1 Yellow Fail/]) {
      const example = chooser(page).getByRole('button', { name }).locator('img')
      await expect(example).not.toHaveJSProperty('naturalWidth', 0)
    }
    await audit(review, 'give-class')
  })

  await test.step('everything else lies behind one button', async () => {
    const others = review.button('F False call').or(review.details).or(page.getByRole('toolbar'))
    await expect(others).toHaveCount(0)
    await review.button('More').click()
    await expect(others).toHaveCount(3)
    await audit(review, 'give-class-more')
    await review.button('More').click()
  })

  await test.step('a warning stays in sight, and so do twenty classes', async () => {
    const further = Array.from({ length: 16 }, (_, i) => ({ name: `Kind ${i}`, number: 5 + i }))
    await page.route('**/v1/parts?*', (route) => route.abort())
    await page.route('**/v1/recipes**', async (route) => {
      const json = JSON.parse(await (await route.fetch()).text(), (key, value) =>
        key === 'sort' ? [...value, ...further] : value,
      )
      await route.fulfill({ json })
    })
    await page.reload()
    await expect(review.details).toHaveText(/^The other runs of this part could not be loaded/)
    const buttons = chooser(page).getByRole('button')
    await expect(buttons).toHaveCount(21)
    for (const it of await buttons.all()) await expect(it).toBeInViewport({ ratio: 1 })
    expect((await review.imagePane.boundingBox())!.height).toBeGreaterThan(400)
    await audit(review, 'give-class-many')
    await page.unrouteAll({ behavior: 'ignoreErrors' })
    await page.reload()
    await expect(buttons).toHaveCount(5)
  })

  const decide = async (key: string) => {
    await review.waitUntilDecidable()
    const serial = await review.currentSerial()
    await review.press(key)
    await expect.poll(async () => (await outcome(node, serial)).length).toBe(2)
    return outcome(node, serial)
  }
  expect(await decide('t')).toEqual(['VERDICT_PASS', 'FALSE_CALL Red 2'])
  expect(await decide('1')).toEqual(['VERDICT_FAIL', 'REAL Yellow 4'])
  expect(await decide('v')).toEqual(['VERDICT_FAIL', 'REAL no_class 0'])

  await test.step('the station shows the given classes', async () => {
    await review.navigate('run/line-1/station-1')
    const screen = page.getByRole('region', { name: 'Run screen' })
    await expect(screen.getByRole('link')).toHaveText([/^None of the classes/, /^Yellow/])
    await expect(screen.getByRole('group', { name: 'Class' })).toContainText('None of the classes')
    await expect(screen).not.toContainText('Unsure')
  })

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

test('a decision concerns one of the flagged objects', async ({ node, page, review }) => {
  test.slow()
  await teachLooseCaps(node, page)
  const file = await renderCaps(page, node.path('tray.png'), ['Blue', 'Green', 'Red', 'Yellow'])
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
  await review.button('More').click()
  await expect(review.details).toBeVisible()
  await expect(page.getByRole('figure'), 'no template').toHaveCount(1)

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
