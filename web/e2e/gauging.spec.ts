// An engineer calibrates a camera, sets a gauge from a master, and proves it.
import { mkdirSync, writeFileSync } from 'node:fs'
import type { Page } from '@playwright/test'
import { allFaults, auditConsole } from './support/audit.ts'
import { drawCircles } from './support/circles.ts'
import { addCheck, bar, expectVerdict, field } from './support/editor.ts'
import { waitTimeout } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseCheck, saveAndRelease } from './support/journey.ts'
import { notJudged } from './support/node.ts'

const recipe = `name: washer
image: {size: [320, 240]}
regions:
  - {name: rim, tool: outer, box: [60, 20, 260, 220]}
tools:
  outer:
    gauge: {measure: diameter, object: dark, unit: mm, nominal: 16, tolerance: 0.2, max_deviation: 0.2,
            caliper: {pick: strongest}, grey_outside: [0, 255], two_point_px: none}
budget: 1m
`

test.use({
  viewport: { width: 1280, height: 900 },
  nodeSetup: {
    async prepare(node) {
      mkdirSync(node.path('recipes'), { recursive: true })
      writeFileSync(node.path('recipes/washer.yaml'), recipe)
    },
  },
})

const dots = Array.from({ length: 16 * 12 }, (_, i) => [1 + 2 * (i % 16), 1 + 2 * (i >> 4), 0.8])

const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true })

test('from a dot grid to a type 1 study and a control chart', async ({ node, page, review }) => {
  test.setTimeout(6 * waitTimeout)
  let count = 0
  const draw = async (circles: number[][]) => {
    const file = node.path(`${++count}.png`)
    writeFileSync(file, await page.evaluate(drawCircles, circles), 'base64')
    return file
  }
  // Light makes each part look 0.1 mm smaller than it is.
  const part = (mm: number) =>
    draw([[16 + Math.sin(count) / 2, 11.7 + count / 100, mm - 0.1 + 0.004 * Math.sin(count ** 2)]])
  const take = async (files: string[], status = 0, line = 'L1') => {
    await node.stream(files, { line, station: 'gauge', camera: 'top', recipe: 'washer' }, status)
  }
  const latestIsStored = () =>
    expect
      .poll(() => node.get('v1/stations/frames?line=L1&station=gauge'))
      .toHaveProperty('frames.length', count)
  await node.waitUntilReady()
  await node.post('v1/stations', { line: 'L1', station: 'gauge', by: 'Li' })
  await review.open(node, { hash: 'stations/L1/gauge' })

  await test.step('calibrate', async () => {
    await review.button('Calibrate a camera').click()
    await page.getByLabel('Dot pitch').fill('2')
    const download = page.waitForEvent('download')
    await review.button('Grid as PDF').click()
    expect((await download).suggestedFilename()).toBe('dot-grid-2mm.pdf')
    await take([await part(16)], notJudged)
    await review.button('Check this image').click()
    await expect(review.dialog.getByRole('alert')).toContainText('show at least 100 dots')

    const image = review.dialog.getByRole('img')
    let before = (await image.getAttribute('src'))!
    const bumped = dots.map(([x, y, size]) => [x === 13 && y === 11 ? x + 0.3 : x, y, size])
    await take([await draw(bumped)]) // The gauge finds no circle in a grid, so the frame fails.
    await expect(image).not.toHaveAttribute('src', before)
    await review.button('Check this image').click()
    await expect(review.dialog.getByRole('alert')).toContainText('circled in red (1)')
    await expect(review.dialog.locator('.outlier')).toHaveAttribute('cx', /^13[23]/)
    await expect(review.button('Save the calibration')).toBeDisabled()
    await review.button('Try again').click()

    before = (await image.getAttribute('src'))!
    await take([await draw(dots)])
    await expect(image).not.toHaveAttribute('src', before)
    await review.button('Check this image').click()
    await expect(review.dialog).toContainText(/192 dots found.*about 32.0 × 24.0 mm/)
    await auditConsole(review, 'gauging-calibration')
    await review.button('Save the calibration').click()
    await expect(card(page, 'Calibration')).toContainText('1 In use')
  })

  await test.step('set the gauge from a master', async () => {
    await take([await part(16)], notJudged)
    await latestIsStored()
    await review.navigate('products/washer')
    // A new gauge on a calibrated camera starts in millimetres, even if its template is a file.
    await page.getByLabel('Template file').setInputFiles(node.path(`${count}.png`))
    await addCheck(review, /^A dimension/, [320, 240])
    await expect(field(page, 'Nominal, mm')).toHaveValue(/^15\.[89]/)
    await expectVerdict(page, 'PASS')
    await field(page, 'True size').fill('16')
    await expect(review.button('Use this size'), 'a file confirms no camera').toBeDisabled()
    await field(page, 'Scale').fill('10')
    await page.keyboard.press('Enter')
    await expect(page.getByText('the calibration of L1/gauge/top is not used')).toBeVisible()
    await review.screenshot('gauging-typed-scale')
    await review.button('Use the calibration').click()
    await expect(page.getByText('Files use the calibration of L1/gauge/top')).toBeVisible()
    await review.button('Discard').click()

    await card(page, 'Filmstrip')
      .getByRole('button', { name: /camera/ })
      .click()
    await review.dialog.locator('.frames button').first().click()
    await review.button('Take 1').click()
    await expect(bar(page, 'Diameter')).toContainText(/Diameter 15\.[89]/)
    await field(page, 'True size').fill('16')
    await review.button('Use this size').click()
    await expect(bar(page, 'Diameter')).toContainText('Diameter 16 mm')
    await saveAndRelease(page, 'a master')
    expect(await node.cli(['recipes', 'washer'])).toContain('calibration: 1')
    expect(await node.cli(['recipes', 'washer'])).not.toContain('px_per_mm')
  })

  await test.step('run a type 1 study', async () => {
    await take([await part(16)], notJudged)
    await latestIsStored()
    await review.navigate('stations/L1/gauge')
    await review.button('New study').click()
    await expect(review.dialog.getByLabel('Characteristic')).toHaveValue('rim diameter')
    await page.getByLabel('True value').fill('16')
    await page.getByLabel('Trials').fill('25')
    await auditConsole(review, 'gauging-new-study', { quick: true })
    await review.button('Begin the study').click()
    for (let sample = 1; sample <= 25; sample++) {
      await expect(card(page, `Sample ${sample} of 25`)).toBeVisible()
      if (sample === 1) await auditConsole(review, 'gauging-sample', { quick: true })
      if (sample === 12) await page.reload() // the next shift
      await take([await part(16)], notJudged)
      await review.button('Record this image').click()
    }
    await expect(page.getByText('Acceptable', { exact: true })).toBeVisible()
    await expect(card(page, 'Result')).toContainText(/Cg\d+\.\d\dCgk\d+\.\d\d/)
    await expect(card(page, 'Conditions')).toContainText(
      /washer.* 2CameraL1\/gauge\/top.*Version 1/,
    )
    await auditConsole(review, 'gauging-report')
    await page.emulateMedia({ media: 'print' })
    await expect(page.getByRole('button')).toHaveCount(0)
    await review.screenshot('gauging-printed')
    await page.emulateMedia({ media: null })
    expect(await node.results()).toEqual([])
  })

  await test.step('the other studies say which part is next', async () => {
    for (const [kind, outcome] of [
      ['GRR', /Part variation, PV0\.1[23]/],
      ['ATTRIBUTE', /Miss rate33.3 %False alarm rate0.0 %Kappa0.62/],
    ] as const) {
      await page.getByRole('link', { name: /^Back to/ }).click()
      await review.button('New study').click()
      await review.dialog.getByLabel('Kind').selectOption(`STUDY_KIND_${kind}`)
      await expect(review.dialog.getByLabel('Camera')).toHaveValue('top')
      await page.getByLabel('Parts', { exact: true }).fill('5')
      await page.getByLabel('Trials').fill('2')
      if (kind === 'ATTRIBUTE') await page.getByLabel('Good parts').fill('2')
      await review.button('Begin the study').click()
      for (let sample = 1; sample <= 10; sample++) {
        const instruction = await card(page, `Sample ${sample} of 10`)
          .getByRole('status')
          .innerText()
        const mm = 15.92 + 0.08 * Number(instruction.at(-2))
        await take([await part(mm)], mm > 16.2 ? 0 : notJudged) // setup mode withholds only a PASS
        await review.button('Record this image').click()
      }
      await expect(card(page, 'Result')).toContainText(outcome)
      await expect(card(page, 'Conclusion')).toContainText(
        kind === 'GRR' ? /takes [\d.]+ % of the tolerance/ : 'is not fit',
      )
      await expect(card(page, 'Charts').getByRole('figure')).toHaveCount(kind === 'GRR' ? 6 : 0)
      await auditConsole(review, `gauging-${kind}`, { quick: true })
    }
  })

  await test.step('follow production', async () => {
    await node.cli(['stations', 'live', 'L1/gauge', '--reason=proven'])
    const files = []
    for (let i = 0; i < 30; i++) {
      files.push(await part(i === 20 ? 16.25 : 16 + 0.03 * Math.sin(i * i)))
    }
    await take(files)
    await review.navigate(`line?tab=details&from=${new Date(Date.now() - 3600_000).toISOString()}`)
    const row = card(page, 'Measured values').getByRole('row', { name: /^Diameter \(rim\)/ })
    const index = /^\d\.\d\d$/
    await expect(row.getByRole('cell')).toHaveText([
      /washer/,
      '30',
      '1',
      /mm/,
      index,
      index,
      index,
      index,
    ])
    await row.scrollIntoViewIfNeeded()
    // As in stats.spec.ts, the links within the other charts are as large as their data.
    const findFaults = async () =>
      (await allFaults(page)).filter((it) => !/^too small.*<a>/.test(it))
    await auditConsole(review, 'gauging-line', { findFaults })

    const [{ id }] = await node.results('verdict=FAIL')
    await review.navigate(`results?id=${id}`)
    await expect(review.imagePane.getByTestId('edge')).toBeVisible()
    await expect(review.imagePane.getByText(/^Diameter 16\.2\d* mm$/)).toBeVisible()
    await review.screenshot('gauging-review')
  })

  await test.step('confirm a twin line with a known part', async () => {
    await node.post('v1/stations', { line: 'L2', station: 'gauge', by: 'Li' })
    await take([await draw(dots)], notJudged, 'L2')
    await review.navigate('stations/L2/gauge')
    await review.button('Calibrate a camera').click()
    await page.getByLabel('Dot pitch').fill('2')
    await review.button('Check this image').click()
    await expect(review.dialog).toContainText('This adds the calibration default')
    await review.button('Save the calibration').click()
    await expect(card(page, 'Calibration')).toContainText('1 In use')

    const offer = card(page, 'Confirm with a known part')
    await expect(offer).toContainText('were set with another camera')
    const image = offer.getByRole('img', { name: 'The latest image' })
    const before = (await image.getAttribute('src'))!
    await node.cli(['stations', 'live', 'L2/gauge', '--reason=calibrated'])
    await take([await part(16.1)], notJudged, 'L2')
    await expect(image).not.toHaveAttribute('src', before)
    await offer.getByLabel('True rim diameter, mm').fill('16')
    await review.button('Confirm with this part').click()
    await expect(offer).toContainText('may be off by 0.04 at most')
    await offer.scrollIntoViewIfNeeded()
    await auditConsole(review, 'gauging-known-part', { quick: true })
    await offer.getByLabel('True rim diameter, mm').fill('16.1')
    await review.button('Confirm with this part').click()
    await expect(page.getByText('the camera is confirmed')).toBeVisible()
    await take([await part(16)], 0, 'L2')
    expect(await node.results('line=L2&verdict=PASS')).toHaveLength(1)
  })

  await test.step('renaming a check of two cameras needs a known part', async () => {
    await review.navigate('products/washer')
    await page.getByText('Advanced settings').click()
    await page.getByLabel('Name of the check').fill('outside')
    await review.button('Save').click()
    await expect(review.dialog).toContainText('Renames “rim” to “outside”')
    await expect(review.dialog).toContainText('no part passes at L2/gauge/top until')
    await review.screenshot('gauging-rename')
    await review.dialog.getByLabel('Reason').fill('a better name')
    await review.button('Save and release').click()
    await expect(page.locator('.versions-objections')).toContainText(
      'no part passes at L2/gauge/top until',
    )
    await auditConsole(review, 'gauging-objection', { quick: true })
  })

  await test.step('a check from a camera’s template needs a known part elsewhere', async () => {
    await node.post('v1/stations', { line: 'L3', station: 'gauge', by: 'Li' })
    await take([await part(16)], notJudged, 'L3')
    await expect
      .poll(() => node.get('v1/stations/frames?line=L3&station=gauge'))
      .toHaveProperty('frames.length', 1)
    await review.navigate('products?new=true&line=L3&station=gauge')
    await page.getByRole('textbox', { name: 'Product name' }).fill('disc')
    await review.button('Use the latest image').click()
    await chooseCheck(page, /^A dimension/)
    await expectVerdict(page, 'PASS')
    await saveAndRelease(page)
    expect(await node.cli(['recipes', 'disc'])).toContain(' origin: L3/gauge/top')
    const camera = { station: 'discs', camera: 'top', recipe: 'disc' }
    await node.stream([await part(16)], { ...camera, line: 'L4' }, notJudged)
    await review.navigate('stations/L4/discs')
    const offer = card(page, 'Confirm with a known part')
    await expect(offer).toContainText('reads at a confirmed camera')
    await offer.scrollIntoViewIfNeeded()
    await review.screenshot('gauging-known-pixels')
  })
})
