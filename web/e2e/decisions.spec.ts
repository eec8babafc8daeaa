// An operator decides boards, and the node records exactly that.
import { writeFileSync } from 'node:fs'
import type { Result } from '../src/wire.gen.ts'
import { calledDefects, Kind } from './support/api.ts'
import { audit } from './support/audit.ts'
import { expect, test } from './support/fixtures.ts'
import type { AssayNode } from './support/node.ts'
import type { ReviewPage } from './support/review-page.ts'

test('a missed defect is drawn, classified, recorded and undone', async ({
  node,
  page,
  review,
}) => {
  await review.open(node)
  // The recipe numbers the classes. Its thresholds show that it has arrived.
  await expect(review.details).toContainText('reviewed from')
  const serial = await review.currentSerial()

  await review.drawMissedDefect()
  const dialog = page.getByRole('dialog', { name: 'What was missed?' })
  const label = (await dialog.getByRole('button', { name: /^2/ }).textContent())!.slice(1).trim()
  await review.press('2')
  await expect(page.getByTestId('missed-defect')).toBeVisible()
  await expect(review.section('Decisions so far')).toContainText(label)

  const kinds = async () => (await node.result(serial)).dispositions.map((d) => d.kind)
  await expect.poll(kinds).toEqual([Kind.escape])
  const result = await node.result(serial)
  const [escape] = result.dispositions
  expect(escape.operator).toBe('Li Na')
  expect(escape.class).not.toBe('')

  // The selected defect is at the centre of the pane, and so was the drawn box.
  const drawn = escape.box!
  const selected = calledDefects(result)[0].box
  expect(Math.abs(drawn.x1 + drawn.x2 - selected.x1 - selected.x2)).toBeLessThan(4)
  expect(Math.abs(drawn.y1 + drawn.y2 - selected.y1 - selected.y2)).toBeLessThan(4)
  expect((drawn.x2 - drawn.x1) / (drawn.y2 - drawn.y1)).toBeCloseTo(1.5, 1)

  await review.press('KeyU')
  await expect.poll(kinds).toEqual([Kind.escape, Kind.withdrawn])
})

/** The kind of each called defect's disposition, without withdrawn ones. */
function effectiveKinds(result: Result): (string | undefined)[] {
  const withdrawn = new Set(result.dispositions.map((d) => d.withdrawnId))
  const effective = result.dispositions.filter((d) => !withdrawn.has(d.id))
  return calledDefects(result).map(({ id }) => effective.find((d) => d.defectId === id)?.kind)
}

/** Decides the selected defect. The page refuses keys while too many decisions are unsent. */
async function decideDefect(review: ReviewPage, index: number, kind: string): Promise<void> {
  await expect(review.defects.nth(index)).toHaveAttribute('aria-current', 'true')
  await review.press(kind === Kind.real ? 'KeyD' : 'KeyF')
  await expect(review.footer).not.toContainText('Saving')
}

test.describe('a new operator', { tag: '@smoke' }, () => {
  test.use({ operator: '' })

  test('all boards are decided by keyboard, with a reload and an undo in between', async ({
    node,
    page,
    review,
  }) => {
    const consoleErrors: string[] = []
    page.on('console', (message) => {
      if (message.type() === 'error') consoleErrors.push(message.text())
    })
    const open = await node.openResults()
    expect(open.length).toBeGreaterThan(3)

    await review.open(node)
    await page.getByLabel('Name or badge').fill('Li Na')
    await page.keyboard.press('Enter')

    const intended = new Map<string, string[]>()
    for (const [position, result] of open.entries()) {
      const { serial } = result.frame
      const remaining = open.length - position
      await expect(review.remaining).toHaveText(`${remaining}`)
      await expect(review.serial).toHaveText(serial)

      // Every third board has only false calls. On the others, real and false calls alternate.
      const kinds = calledDefects(result).map((_, index) =>
        position % 3 === 0 || index % 2 === 1 ? Kind.falseCall : Kind.real,
      )
      intended.set(serial, kinds)
      for (const [index, kind] of kinds.entries()) await decideDefect(review, index, kind)

      if (position === 1) {
        await expect(review.remaining).toHaveText(`${remaining - 1}`)
        await page.reload()
        await expect(review.remaining).toHaveText(`${remaining - 1}`)
        await review.press('KeyU')
        await expect(review.remaining).toHaveText(`${remaining}`)
        await expect(review.serial).toHaveText(serial)
        await decideDefect(review, kinds.length - 1, kinds.at(-1)!)
      }
    }
    await expect(page.getByRole('heading', { name: 'Nothing to review' })).toBeVisible()
    await expect.poll(() => node.openCount()).toBe(0)

    for (const [serial, kinds] of intended) {
      const result = await node.result(serial)
      const verdict = kinds.includes(Kind.real) ? 'VERDICT_FAIL' : 'VERDICT_PASS'
      expect(effectiveKinds(result), serial).toEqual(kinds)
      expect(new Set(result.dispositions.map((d) => d.operator))).toEqual(new Set(['Li Na']))
      expect(result.effective.verdict).toBe(verdict)
    }
    expect(consoleErrors).toEqual([])
  })
})

/** Sends the template of a result as a new run of its part, and returns the new result. */
async function inspectAsGood(node: AssayNode, earlier: Result, run: string): Promise<Result> {
  const { serial, view, reference } = earlier.frame
  const { line, station } = earlier.key
  const { name, revision } = earlier.judgements[0].recipe
  const url = `${node.url}v1/recipes/${name}/revisions/${revision}/references/${reference}`
  const image = await (await fetch(url)).bytes()

  // Each run has its own bytes and its own camera. Otherwise the node would ignore the file as a
  // duplicate, or take the camera for frozen.
  const file = node.path(`${serial}.png`)
  writeFileSync(file, Buffer.concat([image, Buffer.from(run)]))
  await node.stream([file], { recipe: name, line, station, camera: run, view, reference, run })

  const result = await node.result(serial)
  expect(result.effective.verdict).toBe('VERDICT_PASS')
  return result
}

test('a good image clears a failed board only after a repair on the page', async ({
  node,
  page,
  review,
}) => {
  const [failed] = await node.results('verdict=FAIL')
  const { line, station } = failed.key
  const query = new URLSearchParams({ serial: failed.frame.serial, line, station })
  const interlockStatus = async () => (await fetch(`${node.url}v1/interlock?${query}`)).status
  const retest = await inspectAsGood(node, failed, 'second')
  expect(await interlockStatus()).toBe(409)

  await page.setViewportSize({ width: 1280, height: 860 })
  await review.open(node, { hash: `results?id=${retest.id}` })
  const failedRun = page.getByRole('link', { name: 'This board does not pass: run 1' })
  await expect(failedRun).toHaveAttribute('href', new RegExp(failed.id))

  // The node records the first attempt, and its response is lost.
  await page.route('**/v1/repairs', (route) => route.fetch().then(() => route.abort()), {
    times: 1,
  })
  await review.button('Record a repair').click()
  await review.dialog.getByLabel('Repair code').fill('RESOLDER')
  await review.dialog.getByLabel('Note').fill('U7, pin 3')
  await review.button('Record').click()
  await expect(review.dialog).toContainText('The node did not confirm the repair.')
  await audit(review, 'repair-form')

  await review.button('Record').click()
  await expect(review.dialog).toBeHidden()
  await expect(review.details).toContainText('The repair is recorded. Inspect the board again.')
  await expect(review.section('Repairs').getByRole('listitem')).toHaveText([
    /^RESOLDERLi Na.*pin 3$/,
  ])
  await audit(review, 'repaired')
  expect(await interlockStatus()).toBe(409)

  await inspectAsGood(node, failed, 'third')
  expect(await interlockStatus()).toBe(200)
  await expect(failedRun).toBeHidden()
  await expect(review.button(/^Record (a|another) repair$/)).toBeHidden()
})

test('a digit confirms the defect under the class with that number', async ({
  node,
  page,
  review,
}) => {
  await review.open(node)
  const third = page
    .getByRole('group', { name: 'Real defect of class' })
    .getByRole('button', { name: /^3/ })
  const label = (await third.textContent())!.slice(1)
  const serial = await review.currentSerial()
  await review.press('Digit3')
  await expect
    .poll(async () => (await node.result(serial)).dispositions)
    .toMatchObject([{ kind: Kind.real }])

  await review.navigate('line?from=2020-01-01T00:00')
  const row = review.section('Defects by class').getByRole('row', { name: new RegExp(`^${label}`) })
  await expect(row.getByRole('cell').nth(1)).toHaveText('1')
})
