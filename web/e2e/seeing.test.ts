// Boards of real size: a picture of 128 megapixels comes in tiles, and never are one board's data shown beside
// another's picture.
import { execFileSync, spawnSync } from 'node:child_process'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { listed, look, newPage, patience, press, startDemo, type Demo } from './demo.ts'

let demo: Demo
beforeAll(async () => {
  demo = await startDemo(6)
})
afterAll(() => demo?.end())

test('a board of 128 megapixels is seen by its tiles', async () => {
  const page = await newPage(demo, 'Li Na')
  await page.goto(`${demo.address}?lang=en`)
  await page.locator('.def').first().waitFor()
  const set = join(demo.dir, 'large')
  execFileSync(
    '../bin/assay',
    ['render', set, '--boards', '1', '--products', '1', '--size', '16000x8000'],
    { timeout: patience },
  )
  const file = join(demo.dir, 'LARGE.jpg')
  renameSync(join(set, 'images/TEST-000000.jpg'), file)
  // No recipe of the demo takes this size: nobody judges the board, and a person must look.
  const sent = spawnSync(
    '../bin/assay',
    ['stream', '--addr', demo.grpc, '--recipe', 'demo-board', '--view', 'top', file],
    { encoding: 'utf8' },
  )
  expect(sent.status, sent.stderr).toBe(3)

  const tiles: string[] = []
  page.on('response', (r) => {
    if (r.url().includes('/tiles/') && r.ok()) tiles.push(r.url().split('/tiles/')[1])
  })
  await page.locator('.newpill').click()
  await page.locator('.item').last().click()
  await expect
    .poll(() => page.getByTestId('serial').textContent(), { timeout: patience })
    .toBe('LARGE')
  await expect.poll(() => tiles.length, { timeout: patience }).toBeGreaterThan(0)
  await press(page, 'KeyZ')
  await expect.poll(() => tiles.some((t) => t.startsWith('14/')), { timeout: patience }).toBe(true)
  await look(page)
  expect(await page.locator('footer').getAttribute('data-picture')).not.toBe('missing')

  const pane = (await page.locator('.pane').first().boundingBox())!
  await page.mouse.move(pane.x + 300, pane.y + 300)
  await page.mouse.down()
  const inView = () => page.locator('.map rect').getAttribute('x')
  const before = Number(await inView())
  const frames = await page.evaluate(
    async ({ x, y }) => {
      const began = performance.now(),
        moves = 120
      for (let i = 1; i <= moves; i++) {
        document
          .querySelector('.stage')!
          .dispatchEvent(
            new PointerEvent('pointermove', {
              bubbles: true,
              pointerId: 1,
              clientX: x - 10 * i,
              clientY: y - 5 * i,
            }),
          )
        await new Promise(requestAnimationFrame)
      }
      return (1000 * moves) / (performance.now() - began)
    },
    { x: pane.x + 300, y: pane.y + 300 },
  )
  await page.mouse.up()
  expect(Number(await inView()) - before).toBeCloseTo(1200, 0)
  console.log(
    `panning a board of 16000 x 8000 px: ${frames.toFixed(0)} frames/s, ${tiles.length} tiles`,
  )
  expect(tiles.length).toBeLessThan(200) // of 683 and more
  await page.context().close()
})

test("answers that come out of order never put one board's data beside another's picture", async () => {
  const page = await newPage(demo, 'Li Na')
  const held: (() => void)[] = []
  await page.route('**/image', async (r) => {
    await new Promise<void>((go) => held.push(go))
    await r.continue()
  })
  await page.goto(`${demo.address}?lang=en`)
  const { results } = await listed(demo, 'open=true&ascending=true')
  for (const r of results.slice(0, 5)) {
    await expect
      .poll(() => page.getByTestId('serial').textContent(), { timeout: patience })
      .toBe(r.frame!.serial)
    await page.keyboard.press('ArrowDown')
  }
  await page.keyboard.press('ArrowUp')
  const now = results[4]
  await expect
    .poll(() => page.getByTestId('serial').textContent(), { timeout: patience })
    .toBe(now.frame!.serial)
  // The last asked for answers first.
  while (held.length) {
    held.pop()!()
    await page.evaluate(() => new Promise(requestAnimationFrame))
  }
  const shown = page.locator('.pane').first().locator('.pic').first()
  expect(await shown.getAttribute('data-source')).toBe(`/v1/results/${now.id}/image`)
  expect(
    await page.locator('.pane').first().locator('.pic:not(.difference):not(.instead)').count(),
  ).toBe(1)
  await page.context().close()
})

test('the next picture stands soon after the key', async () => {
  const page = await newPage(demo, 'Li Na')
  await page.goto(`${demo.address}?lang=en`)
  await page.locator('.def').first().waitFor()
  console.log(
    `the page is usable ${(await page.evaluate(() => performance.now())).toFixed(0)} ms after it was opened`,
  )
  const times = await page.evaluate(async () => {
    const picture = () => document.querySelector<HTMLImageElement>('.pic img')
    const page: number[] = [],
      bare: number[] = []
    for (let i = 0; i < 5; i++) {
      await new Promise((go) => setTimeout(go, 1000)) // the operator looks, and the next boards are fetched
      const was = picture()?.src,
        began = performance.now()
      dispatchEvent(new KeyboardEvent('keydown', { code: 'ArrowDown' }))
      while (picture()?.src === was || !picture()?.complete)
        await new Promise(requestAnimationFrame)
      await new Promise(requestAnimationFrame) // it is on the screen
      page.push(performance.now() - began)
      const image = new Image(),
        from = performance.now()
      image.src = document.querySelector<HTMLElement>('.pic')!.dataset.source! + '?bare'
      await image.decode()
      bare.push(performance.now() - from)
    }
    return { page, bare }
  })
  const [next, bare] = [times.page, times.bare].map((all) => all.sort((a, b) => a - b)[2])
  console.log(
    `the next picture stands ${next.toFixed(0)} ms after the key (median of 5); a bare <img> that asks the node takes ${bare.toFixed(0)} ms: ${(next / bare).toFixed(2)} of it`,
  )
  await page.context().close()
})
