// Helpers for the Products tab.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect } from '@playwright/test'
import type { Result } from '../../src/wire.gen.ts'
import type { AssayNode } from './node.ts'
import type { ReviewPage } from './review-page.ts'

/** The files of a folder, by name. */
export function filesIn(...path: string[]): string[] {
  const names = readdirSync(join(...path)).sort()
  return names.map((name) => join(...path, name))
}

/** Drops JPEG or PNG files on the form of a new product. */
export async function dropImages({ page }: ReviewPage, paths: string[]): Promise<void> {
  const files = paths.map((path) => ({
    name: basename(path),
    type: path.endsWith('.png') ? 'image/png' : 'image/jpeg',
    base64: readFileSync(path, 'base64'),
  }))
  const dataTransfer = await page.evaluateHandle((dropped) => {
    const transfer = new DataTransfer()
    for (const { name, type, base64 } of dropped) {
      const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))
      transfer.items.add(new File([bytes], name, { type }))
    }
    return transfer
  }, files)

  await page.getByText('Good parts', { exact: true }).dispatchEvent('drop', { dataTransfer })
  await expect(page.getByText(`${paths.length} good, 0 bad`)).toBeVisible()
}

/** Presses a button, and fails at once if the node refuses the request. */
export async function submit(review: ReviewPage, button: string | RegExp): Promise<void> {
  if (typeof button === 'string' && button.startsWith('Create')) {
    // The form may release twice, because it overrides the gate for the misses that it has shown.
    const form = review.page.locator('.teach')
    await review.button(button).click()
    const refusal = form.locator('.actions').getByRole('alert').filter({ hasText: /./ })
    await expect
      .poll(async () => (await form.isHidden()) || (await refusal.isVisible()), { timeout: 0 })
      .toBe(true)
    expect(await refusal.allInnerTexts()).toEqual([])
    return
  }
  const answered = review.page.waitForResponse(
    (response) =>
      response.request().method() === 'POST' &&
      (!response.ok() || /\/(teach|release)$/.test(response.url())),
  )
  await review.button(button).click()
  const response = await answered
  expect(response.ok(), response.ok() ? undefined : await response.text()).toBe(true)
}

/** Answers "Where is the defect?" for each bad part, and returns how many guesses lay on the background. */
export async function markDefects(review: ReviewPage): Promise<number> {
  const dialog = review.page.getByRole('dialog', { name: 'Where is the defect?' })
  const position = dialog.getByRole('status')
  const total = Number((await position.innerText()).split(' of ')[1])
  let onBackground = 0
  for (let n = 1; n <= total; n++) {
    await expect(position).toHaveText(`Image ${n} of ${total}`)
    const isSuspect = await dialog.getByText('lie on the background').isVisible()
    await review.page.keyboard.press('Enter')
    if (isSuspect) {
      await expect(position, 'Enter must not accept it').toHaveText(`Image ${n} of ${total}`)
      await review.screenshot('teach-guess-on-background')
      await review.button('No box').click()
      onBackground++
    }
  }
  return onBackground
}

/** The address of the form that teaches a new product. */
export const teachingHash = (name: string) => `products?new&name=${name}&check=surface`

export async function chooseGrade({ page }: ReviewPage, grade: string): Promise<void> {
  await page.locator('.teach').getByText('Advanced settings', { exact: true }).click()
  await page.getByLabel('Model grade').selectOption(grade)
}

/** Replaces a taught recipe's random spot checks, with which each run would learn other images. */
export async function setSpotChecks(node: AssayNode, name: string, share: 'all' | 'none') {
  await node.cli(['recipes', 'export', name])
  const file = node.path(`${name}.yaml`)
  writeFileSync(file, readFileSync(file, 'utf8').replace('1/20', share))
  await node.cli(['recipes', 'apply', file, '--reason', `spot checks: ${share}`])
}

/** Decides every defect in the queue: real on the defective parts, a false call on the others. Also the spot checks. */
export async function clearQueue(
  review: ReviewPage,
  listResults: (query: string) => Promise<Result[]>,
  isDefective: (serial: string) => boolean,
): Promise<void> {
  const dispositionCount = async (serial: string) =>
    (await listResults(`serial=${serial}`))[0].dispositions.length

  while ((await listResults('open=true')).length > 0) {
    await review.waitUntilDecidable()
    const serial = await review.currentSerial()
    const before = await dispositionCount(serial)
    const key = isDefective(serial) ? 'KeyD' : 'KeyF'
    const [{ judgements }] = await listResults(`serial=${serial}`)
    await review.press(judgements[0].spotCheck ? `Shift+${key}` : key)
    await expect.poll(() => dispositionCount(serial)).toBeGreaterThan(before)
  }
}
