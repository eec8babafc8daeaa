// A line loses parts for one reason after the other, and the Line page names each reason.
import { mkdirSync, writeFileSync } from 'node:fs'
import type { ListPartsResponse } from '../src/wire.gen.ts'
import { calledDefects, Kind } from './support/api.ts'
import { audit, axeViolations } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import { AssayNode, notJudged } from './support/node.ts'
import { startPostgres } from './support/postgres.ts'
import type { ReviewPage } from './support/review-page.ts'
import { unbrokenShift } from './support/shift.ts'

// Only a taught model knows the light of its good parts, so the disc's face has one.
const recipe = `name: disc
budget: 1m
image: {size: [320, 240], min_mean: 80, min_sharpness: 20}
px_per_mm: 10
keep: {pass: all}
regions:
  - {name: rim, tool: outer, box: [60, 20, 260, 220]}
  - {name: face, tool: surface, box: [112, 72, 208, 168]}
tools:
  outer:
    gauge: {measure: diameter, object: dark, unit: mm, nominal: 16, tolerance: 0.2, max_deviation: 0.2,
            caliper: {pick: strongest}, grey_outside: [0, 255], two_point_px: none}
  surface: {model: disc-surface, classes: {anomaly: {review_at: 0.99}}}
`

interface Batch {
  count: number
  /** A CSS filter. */
  filter?: string
  /** Millimetres. */
  diameter?: number
}

/** Runs in the page. Each disc has its own pattern of specks. */
function drawDiscs({ count, filter = 'none', diameter = 16 }: Batch): string[] {
  return Array.from({ length: count }, (_, n) => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 320, height: 240 })
    const pen = canvas.getContext('2d')!
    pen.fillStyle = 'gainsboro'
    pen.fillRect(0, 0, canvas.width, canvas.height)
    pen.fillStyle = '#555'
    pen.arc(160, 120, 5 * diameter, 0, 2 * Math.PI)
    pen.fill()
    pen.fillStyle = '#666'
    for (let i = 40 * n; i < 40 * (n + 1); i++) {
      pen.fillRect(115 + ((i * i * 7) % 89), 75 + ((i * 37) % 83), 3, 3)
    }
    pen.filter = filter
    pen.drawImage(canvas, 0, 0)
    return canvas.toDataURL().split(',')[1]
  })
}

/** In the order of the page, which is the most frequent first. Each folder's name begins its serials. */
const reasons = [
  { folder: 'blurred', count: 8, label: 'Not judged: Image blurred' },
  { folder: 'late', count: 7, label: 'Not judged in time' },
  { folder: 'large', count: 6, label: 'Diameter above the limit (rim)' },
  { folder: 'dark', count: 5, label: 'Not judged: Image too dark' },
]

async function runLine(node: AssayNode, review: ReviewPage) {
  const { page } = review
  const draw = async (folder: string, batch: Batch) => {
    mkdirSync(node.path(folder))
    for (const [n, image] of (await page.evaluate(drawDiscs, batch)).entries()) {
      writeFileSync(node.path(folder, `${folder}-${n}.png`), image, 'base64')
    }
    return [folder]
  }
  const flags = { recipe: 'disc', lot: 'L-1' }
  const losses = review.section('Why parts were lost')
  const rows = losses.locator('ol').getByRole('link')
  const expectReasons = async (firstRuns: number) => {
    await expect(losses).toContainText(`26 of ${firstRuns} parts`)
    await expect(rows.locator('span:first-child')).toHaveText(reasons.map((it) => it.label))
    await expect(rows.locator('b')).toHaveText(reasons.map((it) => String(it.count)))
  }

  await test.step('good parts pass', async () => {
    const good = await draw('good', { count: 5 })
    mkdirSync(node.path('recipes'))
    writeFileSync(node.path('recipes/disc.yaml'), recipe)
    await node.addTaughtFiles('disc', ['--recipe=recipes/disc.yaml', '--size=128', ...good])
    await node.start()
    await node.waitUntilReady()
    await node.stream(good, flags)
    await review.open(node, { hash: 'line' })
    await expect(losses).toContainText('0 of 5 parts')
    await review.button('Details').click()
    await expect(review.button('By 15 min')).toHaveAttribute('aria-pressed', 'true')
    // Five parts are too few for a control chart.
    await expect(review.section('Measured values').getByRole('row').nth(1)).toBeVisible()
    await expect(page.getByRole('figure').or(page.getByText('p-chart'))).toHaveCount(0)
    await review.button('Overview').click()
  })

  await test.step('after dark images, the page offers the alarms', async () => {
    await node.stream(await draw('dark', { count: 5, filter: 'brightness(0.2)' }), flags, notJudged)
    await expect(losses).toContainText('At least 5 parts in a row were not judged.')
    expect(await node.raisedAlarms()).toEqual([])
    await review.screenshot('losses-offer')
    await review.button('Turn the alarms on').click()
    await expect(losses).toContainText('The alarms are on')
  })

  await test.step('blurred, late and large parts raise both alarms', async () => {
    await node.stream(await draw('blurred', { count: 8, filter: 'blur(4px)' }), flags, notJudged)
    // The camera gives up at once. The node passes these images afterwards, so `keep.pass` applies.
    await node.stream(await draw('late', { count: 7 }), { ...flags, budget: '1us' })
    await node.stream(await draw('large', { count: 6, diameter: 16.6 }), flags)
    await expect.poll(() => node.raisedAlarms()).toEqual(['low_yield', 'not_judged'])
    await expect(page.locator('.alarm-bar')).toContainText('The first-pass yield is low.')
    await expectReasons(31)
  })

  await test.step('one click shows the images of a reason, and the next opens a part', async () => {
    await node.waitForImages()
    const parts = page.locator('.line-lost-parts').getByRole('link')
    for (const { folder, count, label } of reasons) {
      await rows.filter({ hasText: label }).click()
      await expect(parts).toHaveText(Array(count).fill(new RegExp(`^${folder}-`)))
      await expect(parts.first().locator('img')).toHaveJSProperty('naturalWidth', 256)
      await review.screenshot(`losses-${folder}`)
      await parts.first().click()
      await review.expectImageDrawn()
      await review.navigate('line')
    }
  })

  await test.step('27 % less light loses no part, but gives a warning and a mark', async () => {
    await expect(losses).not.toContainText('darker')
    await node.stream(await draw('dim', { count: 12, filter: 'brightness(0.73)' }), flags)
    await expect(losses).toContainText('27 % darker')
    await expectReasons(43)
    await audit(review, 'losses', axeViolations)
    await review.button('Details').click()
    await expect(page.getByRole('button', { name: /Light changed/ })).toBeVisible()
  })

  await test.step('the lot report has the same reasons', async () => {
    await review.navigate('line?line=line-1&lot=L-1')
    await expect(review.section('Counts')).toBeVisible()
    await expectReasons(43)
    await review.screenshot('losses-lot')
  })

  await test.step('decisions count as parts, and a named class becomes the reason', async () => {
    const decide = async (serial: string, decision: object) =>
      node.post(`v1/results/${(await node.result(serial)).id}/dispositions`, {
        operator: 'Li',
        dispositions: [{ id: 'decision', ...decision }],
      })
    const [worst] = calledDefects(await node.result('large-0'))
    await decide('large-0', { kind: Kind.real, defectId: worst.id, class: 'Flash' })
    await decide('large-1', { kind: Kind.judgedGood })
    await decide('large-2', { kind: Kind.judgedGood })
    await decide('good-0', { kind: Kind.judgedBad })
    await decide('large-3', { kind: Kind.judgedGood })
    await decide('large-3', { id: 'correction', kind: Kind.judgedBad })
    const totals = page.locator('.line-totals')
    const { parts } = await node.get<ListPartsResponse>('v1/parts?stopped=true')
    const partsBehind = {
      'Good parts stopped': [/^large-[12]/, /^large-[12]/],
      'Bad parts passed': [/^large-3/, /^good-0/],
      Flash: [/^large-0/],
    }
    for (const view of ['line', 'line?line=line-1&lot=L-1']) {
      for (const [hasText, serials] of Object.entries(partsBehind)) {
        await review.navigate(view)
        await expect(totals.locator('b')).toHaveText(['37.2 %', `${parts.length}`, '43', '2', '2'])
        await expect(totals).toContainText('1 of them freed by a person')
        await expect(totals).not.toContainText('Previous shift')
        await totals.getByRole('link').or(rows).filter({ hasText }).click()
        await expect(page.locator('.line-lost-parts').getByRole('link')).toHaveText(serials)
      }
    }
  })
}

test.use({ viewport: { width: 1440, height: 900 } })

for (const database of ['SQLite', 'PostgreSQL']) {
  test(`every lost part has a reason, on ${database}`, async ({ review }, testInfo) => {
    const server = database === 'PostgreSQL' ? await startPostgres() : undefined
    const node = new AssayNode({
      'models.dir': 'my-models',
      ...unbrokenShift,
      ...(server && {
        'record.url': server.url,
        'listen.cluster': '127.0.0.1:0',
        'cluster.local_ca_file': 'ca.pem',
      }),
    })
    try {
      await runLine(node, review)
    } finally {
      await testInfo.attach('node log', { body: node.log, contentType: 'application/x-ndjson' })
      await node.dispose()
      await server?.stop()
    }
  })
}
