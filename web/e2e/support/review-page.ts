// The page object of the review station. Its locators are for English unless they name both languages.
import { join } from 'node:path'
import { expect, type Locator, type Page, type Route } from '@playwright/test'
import { screenshotDir } from './environment.ts'
import { password, type AssayNode } from './node.ts'

// Two rules of the page, in milliseconds. docs/how-to/review.md explains them.
/** An image must have been on the screen for this long before a key decides. */
export const minViewingTime = 300
/** The page holds a key back for at least this long, because it may be the start of a serial. */
const keyHoldBack = 200

/** Runs in the page. Reports whether a key would decide now, by the page's own clock. */
function isDecidable(viewingTime: number): boolean {
  const clockSkew = 20 // between performance.now and the timestamp of a key event
  const { image, since } = document.querySelector('footer')?.dataset ?? {}
  const user = document.querySelector('.operator-button b')
  const viewed = performance.now() > Number(since) + viewingTime + clockSkew
  return user !== null && image !== 'loading' && viewed
}

interface OpenOptions {
  hash?: string
  lang?: 'en' | 'zh'
  theme?: 'dark' | 'light'
}

export class ReviewPage {
  /** The serial of the part on the screen. */
  readonly serial: Locator
  /** How many parts wait for a decision. */
  readonly remaining: Locator
  readonly queue: Locator
  readonly queueItems: Locator
  readonly defects: Locator
  /** The pane with the part's image. The reference is in a second figure. */
  readonly imagePane: Locator
  readonly details: Locator
  readonly footer: Locator
  readonly userButton: Locator
  readonly dialog: Locator

  constructor(readonly page: Page) {
    this.serial = page.getByTestId('serial')
    this.remaining = page.getByTestId('left')
    this.queue = page.getByRole('navigation', { name: /oldest first|newest first/ })
    this.queueItems = this.queue.getByRole('button').and(page.locator('[aria-current]'))
    this.defects = page.getByRole('group', { name: /^Defects of|的缺陷$/ }).getByRole('button')
    this.imagePane = page.getByRole('figure').first()
    this.details = page.getByRole('complementary')
    this.footer = page.getByRole('contentinfo')
    this.userButton = page.locator('.operator-button:has(b)')
    this.dialog = page.getByRole('dialog')
  }

  button(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true })
  }

  /** The section with this heading. */
  section(heading: string): Locator {
    const has = this.page.getByRole('heading', { name: heading, exact: true })
    return this.page.locator('section').filter({ has })
  }

  async open(node: AssayNode, { hash = '', lang = 'en', theme = 'dark' }: OpenOptions = {}) {
    // The load event would wait for images, which some tests hold back.
    const url = `${node.url}?lang=${lang}&theme=${theme}#${hash}`
    await this.page.goto(url, { waitUntil: 'domcontentloaded' })
  }

  /** Follows a link within the page. It waits for the change, so that no locator finds the old view. */
  async navigate(hash: string): Promise<void> {
    await this.page.evaluate(async (to) => {
      const before = location.href
      location.hash = to
      if (location.href === before) return
      await new Promise((changed) => addEventListener('hashchange', changed, { once: true }))
    }, hash)
  }

  async logIn(name: string, secret = password): Promise<void> {
    await this.dialog.getByLabel('Name').fill(name)
    await this.dialog.getByLabel('Password').fill(secret)
    await this.page.keyboard.press('Enter')
  }

  async currentSerial(): Promise<string> {
    return (await this.serial.textContent()) ?? ''
  }

  isDecidable(): Promise<boolean> {
    return this.page.evaluate(isDecidable, minViewingTime)
  }

  async waitUntilDecidable(): Promise<void> {
    await this.page.waitForFunction(isDecidable, minViewingTime)
  }

  async expectImageDrawn(): Promise<void> {
    await expect(this.footer).toHaveAttribute('data-image', 'drawn')
  }

  /**
   * Returns when a key that the page held back has had its effect, or has proved to have none.
   * Timers fire in order, so this one runs after the page's, however busy the machine is.
   */
  async flushKeys(): Promise<void> {
    await this.page.evaluate(
      (delay) => new Promise((resolve) => setTimeout(() => requestAnimationFrame(resolve), delay)),
      keyHoldBack,
    )
    await this.page.waitForFunction(() => !document.body.hasAttribute('data-keys-wait'))
  }

  /** Presses keys as a person does: one at a time, each after seeing the image. */
  async press(...keys: string[]): Promise<void> {
    for (const key of keys) {
      await this.waitUntilDecidable()
      await this.page.keyboard.press(key)
      await this.flushKeys()
    }
  }

  /** Marks a missed defect by dragging a box of 120 x 80 px around the centre of the image pane. */
  async drawMissedDefect(): Promise<void> {
    await this.press('KeyE')
    await expect(this.page.getByText('Draw a box around the defect')).toBeVisible()
    const pane = (await this.imagePane.boundingBox())!
    const x = pane.x + pane.width / 2
    const y = pane.y + pane.height / 2
    await this.drag({ x: x - 60, y: y - 40 }, { x: x + 60, y: y + 40 })
  }

  async drag(from: { x: number; y: number }, to: { x: number; y: number }): Promise<void> {
    await this.page.mouse.move(from.x, from.y)
    await this.page.mouse.down()
    await this.page.mouse.move(to.x, to.y, { steps: 3 })
    await this.page.mouse.up()
  }

  async chooseInMenu(name: string): Promise<void> {
    await this.userButton.click()
    await this.page.getByRole('banner').getByRole('button', { name, exact: true }).click()
  }

  /** Presses a button of the header's closed menu. It also works behind a modal dialog. */
  private async pressInHeader(name: RegExp): Promise<void> {
    await this.page
      .locator('header')
      .getByRole('button', { name, includeHidden: true })
      .dispatchEvent('click')
  }

  toggleTheme(): Promise<void> {
    return this.pressInHeader(/^(Dark or light theme|切换深色或浅色主题)$/)
  }

  async toggleLanguageAndTheme(): Promise<void> {
    await this.toggleTheme()
    await this.pressInHeader(/^(中文|English)$/)
  }

  /** Holds back the next request that matches. The returned function waits for it. */
  async holdRequest(url: string): Promise<() => Promise<Route>> {
    let held: Route | undefined
    await this.page.route(url, (route) => void (held = route), { times: 1 })
    return async () => {
      await expect.poll(() => Boolean(held), `a request for ${url}`).toBe(true)
      return held!
    }
  }

  /** Keeps this page's decisions from reaching the node. */
  async blockDecisions(): Promise<void> {
    await this.page.route('**/dispositions', (route) => route.abort())
  }

  /** Saves a screenshot if E2E_SCREENSHOTS is set. */
  async screenshot(name: string): Promise<void> {
    if (!screenshotDir) return
    await this.page.mouse.move(0, 0)
    await this.page.waitForFunction(() => {
      // A lazy image outside the window would never load, and one inside it may still be blank.
      for (const image of document.images) image.loading = 'eager'
      return [...document.images].every((image) => image.complete)
    })
    await this.page.screenshot({ path: join(screenshotDir, `${name}.png`) })
  }
}
