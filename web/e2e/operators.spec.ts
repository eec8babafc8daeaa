// The node records only what an operator intended, about an image that the operator saw.
// Fast input is dispatched inside the page with its own timestamps, so a busy machine cannot stretch it.
import type { Locator } from '@playwright/test'
import { decisionsOf, Kind } from './support/api.ts'
import { inspectBoards, readBoards } from './support/boards.ts'
import { fullSize } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { minViewingTime, ReviewPage } from './support/review-page.ts'

test.use({ operator: 'Li' })

const tooSoon = 'Not recorded: the image was not on the screen yet.'

async function expectDecided(review: ReviewPage, count: number): Promise<void> {
  await expect(review.queue.getByText(/^\d+ decided$/)).toHaveText(`${count} decided`)
}

/** Types like a barcode scanner, in no time. Returns whether the page suppressed the last key. */
async function typeInstantly(review: ReviewPage, keys: string[]): Promise<boolean> {
  const presses = keys.map((key) => {
    let code = key
    if (/^[a-z]$/i.test(key)) code = `Key${key.toUpperCase()}`
    if (/^\d$/.test(key)) code = `Digit${key}`
    return { key, code, shiftKey: /^[A-Z]$/.test(key), bubbles: true, cancelable: true }
  })
  const suppressed = await review.page.evaluate((inits) => {
    const now = performance.now()
    const events = inits.map((init) => new KeyboardEvent('keydown', init))
    for (const event of events) {
      Object.defineProperty(event, 'timeStamp', { value: now })
      document.activeElement!.dispatchEvent(event)
    }
    return events.at(-1)!.defaultPrevented
  }, presses)
  await review.flushKeys()
  return suppressed
}

/** Clicks with a timestamp on the page's clock. */
async function clickAt(button: Locator, timeStamp: number): Promise<void> {
  await button.evaluate((element, value) => {
    const click = new MouseEvent('click', { bubbles: true })
    Object.defineProperty(click, 'timeStamp', { value })
    element.dispatchEvent(click)
  }, timeStamp)
}

test('a scan decides nothing, presses no button, and opens the board with its serial', async ({
  node,
  page,
  review,
}) => {
  await review.open(node)
  await review.waitUntilDecidable()
  await review.footer.getByRole('button', { name: 'False call' }).focus()
  for (const code of ['PCF-2231-F', 'FFDFFD', 'nf?s']) {
    expect(await typeInstantly(review, [...code, 'Enter'])).toBe(true)
    await expect(review.footer).toContainText(`Scanned ${code}: no part has this serial.`)
  }

  const { serial } = (await node.openResults()).at(-1)!.frame
  await typeInstantly(review, [...serial, 'Enter'])
  await expect(review.serial).toHaveText(serial)
  await expect(page).toHaveURL((url) => url.hash === `#results?serial=${serial}`)
  await expect(page.getByLabel('Serial, or its start or end')).toHaveValue(serial)
  await page.goBack()
  await expectDecided(review, 0)
})

test('a bouncing key and a double tap decide one board each', async ({ node, page, review }) => {
  await review.blockDecisions()
  await review.open(node)
  await review.waitUntilDecidable()
  await typeInstantly(review, ['F', 'F'])
  await expectDecided(review, 1)

  await review.waitUntilDecidable()
  const button = review.footer.getByRole('button', { name: 'Whole board good' })
  const now = await page.evaluate(() => performance.now())
  await clickAt(button, now)
  await clickAt(button, now + 150)
  await expect(review.footer).toContainText(tooSoon)
  await expectDecided(review, 2)
})

test('nothing is decided while the image is loading', async ({ node, page, review }) => {
  let releaseImages!: () => void
  const released = new Promise<void>((resolve) => (releaseImages = resolve))
  await page.route('**/image', (route) => released.then(() => route.continue()))
  await review.blockDecisions()
  await review.open(node)
  await expect(review.userButton).toBeVisible()

  // The viewing time has passed, so only the missing image can stop the key.
  await page.waitForFunction((viewingTime) => {
    const since = Number(document.querySelector('footer')?.dataset.since)
    return performance.now() > since + viewingTime
  }, 2 * minViewingTime)
  await page.keyboard.press('KeyF')
  await expect(review.footer).toContainText(tooSoon)

  releaseImages()
  await review.press('KeyF')
  await expect(review.footer).toContainText('Saving 1…')
})

test('when the user is known last, keys wait for the answer to the claim', async ({
  node,
  page,
  review,
}) => {
  const userRequest = await review.holdRequest('**/v1/me')
  await review.open(node)
  await review.expectImageDrawn()

  // Looks at the very first render that shows the user.
  const observer = await page.evaluateHandle(() => ({
    keysReady: new Promise((resolve) => {
      new MutationObserver(() => {
        if (!document.querySelector('.operator-button b')) return
        resolve(document.querySelector('footer[data-since]') !== null)
      }).observe(document.body, { childList: true, subtree: true })
    }),
  }))
  await (await userRequest()).continue()
  await expect(review.userButton).toBeVisible()
  expect(await observer.evaluate(({ keysReady }) => keysReady)).toBe(false)
})

test("yesterday's unsent decision is asked again, and overrules the engineer only on purpose", async ({
  context,
  node,
  review: evening,
  newReviewPage,
}) => {
  await evening.open(node)
  await evening.waitUntilDecidable()
  const serial = await evening.currentSerial()
  const recorded = async () => decisionsOf(await node.result(serial))
  await context.setOffline(true)
  await evening.press('Shift+KeyF')
  await evening.page.goto('about:blank') // a closing page is online for its last moment
  await evening.page.close()

  const engineer = await newReviewPage('engineer')
  await engineer.open(node, { hash: `results?serial=${serial}` })
  await engineer.press('Shift+KeyD')
  await expect.poll(recorded).toEqual([[Kind.judgedBad, 'engineer']])

  await context.setOffline(false)
  const page = await context.newPage()
  const morning = new ReviewPage(page)
  await morning.open(node)
  await expect(page.getByRole('dialog', { name: 'has changed' })).toContainText('engineer')
  await morning.button('Look again').click()
  await expect(morning.serial).toHaveText(serial)

  // Neither a scan nor Enter overrules.
  await morning.press('Shift+KeyF')
  const overruleDialog = page.getByRole('dialog', { name: 'Overrule another person?' })
  await expect(overruleDialog).toContainText('engineer')
  expect(await typeInstantly(morning, [...'F-1', 'Tab'])).toBe(true)
  await page.keyboard.press('Enter')
  await expect(overruleDialog).toBeHidden()
  expect(await recorded()).toEqual([[Kind.judgedBad, 'engineer']])

  await morning.press('Shift+KeyF')
  await morning.button('Overrule').click()
  await expect.poll(async () => (await node.result(serial)).effective.verdict).toBe('VERDICT_PASS')
})

test('of two people at one board, the later one is asked', async ({
  node,
  review: li,
  newReviewPage,
}) => {
  const anna = await newReviewPage('Anna')
  for (const review of [li, anna]) {
    await review.open(node)
    await review.waitUntilDecidable()
  }
  const serial = await li.currentSerial()
  const recorded = async () => decisionsOf(await node.result(serial))
  await expect(anna.serial).not.toHaveText(serial)

  await anna.queueItems.filter({ hasText: serial }).click()
  await expect(anna.details).toContainText('Li is reviewing this board.')
  await li.press('KeyD')
  await expect.poll(recorded).toEqual([[Kind.real, 'Li']])

  // Which dialog opens depends on whether Anna's page has heard of Li's decision.
  await anna.press('KeyF')
  await expect(anna.dialog.getByText('Li', { exact: true })).toBeVisible()
  expect(await recorded()).toEqual([[Kind.real, 'Li']])
})

/** Runs in the page. Replaces each text node by an element, as browser translators do. */
function simulateTranslator(): void {
  for (const element of document.querySelectorAll('body :not(font)')) {
    const texts = [...element.childNodes].filter((child) => child instanceof Text)
    for (const text of texts) {
      const font = document.createElement('font')
      font.textContent = text.data
      text.replaceWith(font)
    }
  }
}

/** The texts that follow the board and its decisions, without each board's waiting time. */
async function boardTexts(review: ReviewPage): Promise<string[]> {
  const texts = await review.queueItems
    .or(review.defects)
    .or(review.page.getByRole('figure'))
    .or(review.details.locator('> div, dl'))
    .allTextContents()
  return texts.map((text) => text.replace(/\d+ (s|min)/, ''))
}

test('a translator that ignores translate="no" leaves no old text on the page', async ({
  node,
  review: plain,
  newReviewPage,
}) => {
  const translated = await newReviewPage('Li')
  for (const review of [plain, translated]) {
    await review.blockDecisions()
    await review.open(node)
    await review.waitUntilDecidable()
  }
  await expect(plain.page.locator('body')).toHaveJSProperty('translate', false)

  for (const key of ['ArrowDown', 'KeyF', 'KeyU', 'Shift+KeyF', 'KeyU', 'Shift+KeyD']) {
    await translated.page.evaluate(simulateTranslator)
    await Promise.all([plain.press(key), translated.press(key)])
    await expect(async () => {
      expect(await boardTexts(translated), `after ${key}`).toEqual(await boardTexts(plain))
    }).toPass()
  }
})

const partCount = fullSize ? 200 : 12

test(`two operators clear ${partCount} parts of a running line, each part exactly once`, async ({
  node,
  review: li,
  newReviewPage,
}) => {
  const defective = readBoards(node).filter((board) => board.defects.length > 0)
  const parts = Array.from({ length: partCount }, (_, i) => ({
    ...defective[i % defective.length],
    serial: `SHIFT-${1000 + i}`,
  }))
  const backlog = partCount / 4
  await inspectBoards(node, parts.slice(0, backlog), { lot: 'SHIFT' })

  // Attempts count too: the node refuses a second decision on a part, but the work was done twice.
  const attempts = new Map<string, string>() // the URL, by request body
  const anna = await newReviewPage('Anna')
  for (const review of [li, anna]) {
    review.page.on('request', (request) => {
      if (request.url().endsWith('/dispositions')) attempts.set(request.postData()!, request.url())
    })
    await review.open(node, { hash: '?lot=SHIFT' })
    await review.waitUntilDecidable()
  }

  const rejectAll = async (review: ReviewPage) => {
    while (attempts.size < partCount) {
      expect(new Set(attempts.values()).size, 'parts that were decided').toBe(attempts.size)
      if (await review.isDecidable()) await review.page.keyboard.press('Shift+KeyD')
      await review.flushKeys()
    }
    await expect(review.page.getByRole('heading', { name: 'No part matches' })).toBeVisible()
  }
  const production = inspectBoards(node, parts.slice(backlog), { lot: 'SHIFT', rate: 2 })
  await Promise.all([production, rejectAll(li), rejectAll(anna)])

  await expect.poll(() => node.openCount('lot=SHIFT')).toBe(0)
  const results = await node.results('lot=SHIFT&page_size=1000')
  expect(results.map((result) => result.dispositions.length)).toEqual(parts.map(() => 1))
  expect(attempts.size).toBe(partCount)
  const operators = new Set(results.map((result) => result.dispositions[0].operator))
  expect(operators).toEqual(new Set(['Li', 'Anna']))
})
