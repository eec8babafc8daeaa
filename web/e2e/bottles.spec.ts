// A newcomer checks the level, the cap and the label of real bottles, from an empty node and without typing a number.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { long } from './support/collection.ts'
import { addCheck, bar, expectVerdict, panel, placeOf, tryFiles } from './support/editor.ts'
import { dataDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { beginProduct, Journey, runFolder, saveAndRelease } from './support/journey.ts'
import { unbrokenShift } from './support/shift.ts'
import { filesIn } from './support/teaching.ts'

const photos = join(dataDir, 'photos/cola')
test.skip(!existsSync(photos), 'set INSPECTION_DATA to the folder that has photos/cola')
test.use({
  operator: '',
  viewport: { width: 1280, height: 800 },
  nodeSetup: { settings: { 'recipes.dir': '', ...unbrokenShift }, cameras: true },
})

const size = [352, 288]
const faults = [
  ...[
    'BottleCapMissing',
    'BottleUnderfilled',
    'BottleOverfilled',
    'BottleDeformed',
    'BottleMissing',
  ],
  ...['LabelMissing', 'LabelNotPrinted', 'LabelNotStraight'],
]

test('bottles get their limits from ten good ones, and their faults have names', async ({
  node,
  page,
  review,
}) => {
  test.slow()
  const good = filesIn(photos, 'Normal')
  const chosen = good.filter((_, i) => i % 3 === 0)
  const others = good.filter((it) => !chosen.includes(it))
  const bad = faults.map((it) => filesIn(photos, it))
  const name = async (check: string, names: Record<string, string>) => {
    await expectVerdict(page, 'PASS')
    await page.getByText('Advanced settings').click()
    await page.getByLabel('Name of the check').fill(check)
    for (const [fault, label] of Object.entries(names)) {
      await page.getByLabel(`Name if ${fault}`, { exact: true }).fill(label)
    }
  }
  const job = await Journey.start(page, node.url)

  await test.step('four checks are drawn, and their faults are named', async () => {
    await beginProduct(page, 'cola', chosen[0], /^Area of a colour/)
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    await review.drag(await placeOf(page, size, 135, 5), await placeOf(page, size, 220, 45))
    await name('cap', { 'too low': 'Cap missing' })
    await addCheck(review, /^A level/, size, [160, 90, 195, 172])
    await name('level', {
      'too low': 'Underfilled',
      'too high': 'Overfilled',
      'the box is full': 'Brim full',
      'the box is empty': 'Underfilled',
      'not found': 'Wrong level',
    })
    await review.screenshot('bottles-level')
    await addCheck(review, /^Area of a colour/, size, [125, 190, 230, 275])
    await name('label', { 'too low': 'Label missing' })
    await addCheck(review, /^A level/, size, [135, 160, 220, 200])
    await page.getByLabel('What to measure').selectOption('edge_angle')
    await expect(bar(page, 'Edge angle')).toBeVisible()
    await name('angle', {
      'too low': 'Label askew',
      'too high': 'Label askew',
      'not found': 'Label out of place',
    })
  })

  await test.step('the limits stop the bad bottles, and pass the other good ones', async () => {
    await tryFiles(page, chosen)
    await review.button('Label as good').click()
    await tryFiles(page, bad.flat())
    await review.button('Label as bad').click()
    await review.button('Set limits').click()
    await expect(review.dialog).toContainText('Missed', long)
    for (const it of await review.dialog.getByLabel('Use the new edge').all()) await it.check()
    await review.screenshot('bottles-limits')
    const outcome = await review.dialog.innerText()
    await review.button('Use these limits').click()
    await tryFiles(page, others)
    // The filmstrip's whole text would also match if "Fail 1" stood before "11 of 111".
    await expect(page.getByText(/^111 of 111 judged/)).toBeAttached(long)
    await review.screenshot('bottles-values')
    const escapes = Number(/Missed \d+ → (\d+) of 81/.exec(outcome)![1])
    const stopped = good.length - (await review.button(/^normal-.* Pass$/).count())
    process.stdout.write(
      `${escapes} of 81 bad bottles pass, and ${stopped} of 30 good ones are stopped\n`,
    )
    expect(escapes).toBeLessThanOrEqual(0.02 * 81)
    expect(stopped).toBeLessThanOrEqual(0.06 * others.length)
  })

  await test.step('the line says what the plant says', async () => {
    await saveAndRelease(page)
    await runFolder(page, [chosen[1], bad[0][0], bad[0][1], bad[1][0], bad[2][0]])
    await job.finish({ clicks: 45, numbers: 0 })
    await review.navigate('line')
    const losses = review.section('Why parts were lost')
    await expect(losses.getByRole('listitem').first()).toContainText('Cap missing')
    for (const card of [losses, page.locator('.line-pareto')]) {
      await expect(card).toContainText('Underfilled')
      await expect(card).toContainText('Brim full')
    }
    await review.screenshot('bottles-line')
  })
})
