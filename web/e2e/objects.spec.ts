// Each of several parts in one image gets its own check. See docs/how-to/objects.md.
import { writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import type { GetTestSetResponse } from '../src/wire.gen.ts'
import { audit } from './support/audit.ts'
import { long } from './support/collection.ts'
import { auditEditor, expectVerdict, marks, panel, tryFiles } from './support/editor.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, openTab, runFolder, saveAndRelease } from './support/journey.ts'
import type { AssayNode } from './support/node.ts'

test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: { cameras: true, settings: { 'recipes.dir': '' } },
})

type Kind = 'wheel' | 'stained' | 'star' | 'ring'

/** What lies on the belt, from the top down. */
interface Scene {
  /** Varies the places, the angles and the shades. */
  n: number
  kinds: Kind[]
  /** A further wheel is cut by the right border. */
  atBorder?: boolean
}

/** Runs in the page. Draws loose snacks on a belt of 640 x 480 px, and returns the PNG in base64. */
function drawBelt({ n, kinds, atBorder }: Scene): string {
  const canvas = Object.assign(document.createElement('canvas'), { width: 640, height: 480 })
  const pen = canvas.getContext('2d')!
  const disc = (x: number, y: number, radius: number) => {
    pen.beginPath()
    pen.arc(x, y, radius, 0, 2 * Math.PI)
  }
  const draw = (kind: Kind, x: number, y: number, seed: number) => {
    pen.setTransform(new DOMMatrix().translate(x, y).rotate(37 * seed))
    pen.strokeStyle = pen.fillStyle = `hsl(38 70% ${70 + 2 * Math.sin(seed)}%)`
    pen.lineCap = 'round'
    pen.lineWidth = kind === 'ring' ? 26 : 16
    if (kind !== 'star') disc(0, 0, kind === 'ring' ? 45 : 50)
    else pen.beginPath()
    for (let spoke = 0; kind !== 'ring' && spoke < 6; spoke++) {
      pen.moveTo(0, 0)
      pen.lineTo(50 * Math.cos((spoke * Math.PI) / 3), 50 * Math.sin((spoke * Math.PI) / 3))
    }
    pen.stroke()
    if (kind !== 'stained') return
    pen.fillStyle = '#c2301c'
    disc(0, 0, 17)
    pen.fill()
  }
  pen.fillStyle = '#24453a'
  pen.fillRect(0, 0, 640, 480)
  const places = [
    [330, 105],
    [130, 235],
    [400, 360],
  ]
  for (const [i, kind] of kinds.entries()) {
    const seed = 3 * n + i
    const [x, y] = places[i]
    draw(kind, x + 35 * Math.sin(2.3 * seed), y + 20 * Math.sin(3.7 * seed), seed)
  }
  if (atBorder) draw('wheel', 620, 220, n)
  return canvas.toDataURL().split(',')[1]
}

async function render(page: Page, node: AssayNode, name: string, scene: Scene) {
  const path = node.path(`${name}-${scene.n}.png`)
  writeFileSync(path, await page.evaluate(drawBelt, scene), 'base64')
  return path
}

const verdictsOfObjects = (page: Page) =>
  panel(page).getByRole('list', { name: 'Objects' }).getByRole('listitem')

test('loose wheels are inspected within 20 clicks of an empty node', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const wheels: Kind[] = ['wheel', 'wheel', 'wheel']
  const good = await Promise.all(
    [0, 1, 2, 3, 4, 5, 6].map((n) =>
      render(page, node, 'good', { n, kinds: wheels, atBorder: n === 6 }),
    ),
  )
  const bad = await render(page, node, 'bad', { n: 7, kinds: wheels.with(1, 'stained') })
  const next = [
    await render(page, node, 'next', { n: 8, kinds: wheels.slice(1) }),
    await render(page, node, 'next', { n: 9, kinds: wheels.with(2, 'stained') }),
  ]
  const job = await Journey.start(page, node.url)

  await test.step('the card finds the wheels, and asks what to check', async () => {
    await beginProduct(page, 'wheels', good[0], /^Several parts/)
    await review.button('Find by contrast instead').click()
    await expect(panel(page)).toContainText('The template shows 3 whole objects.')
    await expect(marks(page, 'object')).toHaveCount(3)
    await expect(review.button('Create product'), 'nothing checks the wheels yet').toBeDisabled()
    await job.uncounted(() => auditEditor(review, 'objects-question'))
    await review.button(/^Surface defects/).click()
    await review.button('Teach').click()
  })

  await test.step('a click marks the bad wheel, and the cut wheel is left out', async () => {
    const form = page.getByRole('dialog', { name: 'Teach surface' })
    await form.getByLabel('Images of good parts', { exact: true }).setInputFiles(good)
    await form.getByLabel('Images of bad parts', { exact: true }).setInputFiles(bad)
    await expect(form).toContainText('7 good, 1 bad')
    await form.getByRole('button', { name: 'Teach', exact: true }).click()
    const marking = page.getByRole('dialog', { name: 'Where is the defect?' })
    await expect(marking.locator('rect.object')).toHaveCount(3, long)
    const { x, y, width, height } = (await marking.locator('rect.object').nth(1).boundingBox())!
    await page.mouse.click(x + width / 2, y + height / 2)
    await expect(marking.getByRole('group', { name: /^Box/ })).toHaveCount(1)
    await review.screenshot('objects-mark-en')
    await page.keyboard.press('Enter')

    const leftOut = form.getByRole('region', { name: 'Objects that were left out: 1' })
    await expect(leftOut).toContainText(/border.*good-6\.png/s, long)
    await leftOut.scrollIntoViewIfNeeded()
    await expect(leftOut.locator('canvas')).not.toHaveAttribute('width', '1')
    await expect(form).toContainText('Missed 0 of 1')
    await review.screenshot('objects-taught-en')
    await review.button('Done').click()
    // A person sees the first result before going on, so its words count too.
    await expect(panel(page).locator('.limit-bar')).toBeVisible(long)
  })

  await test.step('the line judges each wheel', async () => {
    await saveAndRelease(page)
    await runFolder(page, next)
    await job.finish({ clicks: 20, numbers: 0 })
    const results = (await node.results()).toSorted((a, b) =>
      a.frame!.serial.localeCompare(b.frame!.serial),
    )
    const passed = results.map(({ judgements: [{ regions }] }) =>
      regions.flatMap(({ objects }) => objects.map(({ verdict }) => verdict === 'VERDICT_PASS')),
    )
    expect(passed).toEqual([
      [true, true],
      [true, true, false],
    ])
    const { items } = await node.get<GetTestSetResponse>('v1/testsets/wheels?page_size=100')
    const taught = items.filter(({ use }) => use === 'IMAGE_USE_TEACHING')
    expect(taught, 'the image with the cut wheel stays for its whole wheels').toHaveLength(8)
  })

  await test.step('the editor shows the verdict of each wheel', async () => {
    await openTab(page, 'Editor')
    await expectVerdict(page, 'PASS')
    await tryFiles(page, next[1])
    await expect(verdictsOfObjects(page)).toHaveText(['#3 Anomaly', '#1 Pass', '#2 Pass'])
    await expect(marks(page, 'judged')).toHaveCount(3)
    await auditEditor(review, 'objects-check')
    await panel(page).getByText('Advanced settings', { exact: true }).click()
    await panel(page).getByText('Size of a good object', { exact: true }).click()
    await expect(page.getByLabel('Area, px²: To')).toHaveValue(/^\d+$/)
    await review.screenshot('objects-ranges')
  })
})

test('objects get their classes on a sheet of crops, with one key each', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const kinds: Kind[] = ['wheel', 'star', 'ring']
  const scenes = [0, 1, 2, 3, 4, 5].map((n) => ({
    n,
    kinds: n === 4 ? kinds.with(2, 'star') : kinds.map((_, i) => kinds[(i + n) % 3]),
    atBorder: n === 5,
  }))
  const files = await Promise.all(scenes.map((scene) => render(page, node, 'mix', scene)))
  const sheet = page.getByRole('dialog', { name: /^Classes of/ })
  const tiles = sheet.getByRole('list', { name: 'Examples' }).getByRole('button')
  const collected = async () => {
    const { items } = await node.get<GetTestSetResponse>('v1/testsets/snacks?page_size=100')
    return items.map(({ kind, classes }) => `${kind} ${classes.length}`).toSorted()
  }
  const teach = async () => {
    const answered = page.waitForResponse('**/v1/collections/*/teach', long)
    await sheet.getByRole('button', { name: /^Teach/ }).click()
    const response = await answered
    expect(response.ok(), response.ok() ? undefined : await response.text()).toBe(true)
    await expect(sheet.getByRole('table', { name: 'Confusion matrix' })).toBeVisible()
  }

  await Journey.start(page, node.url)
  await beginProduct(page, 'snacks', files[0], /^Several parts/)
  await review.button('Find by contrast instead').click()
  await review.button(/^Which kind/).click()
  await review.button('Classes and examples').click()
  for (const name of kinds) {
    await sheet.getByLabel('New class').fill(name)
    await page.keyboard.press('Enter')
  }
  for (const name of ['wheel', 'star']) {
    await sheet.getByRole('group', { name, exact: true }).getByRole('checkbox').check()
  }
  await sheet.getByLabel('Images of the classes', { exact: true }).setInputFiles(files)
  await expect(tiles).toHaveCount(18)
  await expect(sheet).toContainText('because they reach the border: 1.')

  await test.step('keys label the objects, and a label belongs to one object', async () => {
    const labels = scenes.flatMap((scene) => scene.kinds)
    await tiles.first().click()
    await page.keyboard.type(labels.map((kind) => kinds.indexOf(kind) + 1).join(''))
    await expect(tiles.locator('b')).toHaveText(labels)
    await expect(tiles.last().locator('canvas')).not.toHaveAttribute('width', '1')
    await audit(review, 'objects-sheet')
    await teach()
    await expect(sheet).toContainText(/\d+ right, \d+ unsure, 0 wrong/)
    // Only the image without a ring is good.
    expect(await collected()).toEqual([...Array(5).fill('TEST_KIND_DEFECT 3'), 'TEST_KIND_GOOD 3'])
    await review.button(/^ring → ring/).click()
    await expect(tiles.first()).toContainText('ring')
    await expect(tiles.filter({ hasNotText: 'ring' })).toHaveCount(0)
  })

  await test.step('a saved label can be taken away', async () => {
    await tiles.first().click()
    await page.keyboard.type('0')
    await review.button('Done').click()
    await expect(sheet).toBeHidden()
    expect((await collected()).filter((it) => it.endsWith(' 2'))).toHaveLength(1)
  })

  await test.step('the editor names the class of each object', async () => {
    await tryFiles(page, await render(page, node, 'next', { n: 9, kinds }))
    await expectVerdict(page, 'FAIL')
    await expect(verdictsOfObjects(page)).toHaveText(['#3 ring', '#1 wheel', '#2 star'])
  })
})
