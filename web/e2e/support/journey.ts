// The steps from the first screen to a recorded part, and what they cost a newcomer in clicks and in technical terms.
import { copyFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, type Page } from '@playwright/test'

const maxTerms = 8

/**
 * The words of Assay and of machine learning that a newcomer has to learn. Words of a technical drawing, such as
 * tolerance, do not count. The first 18 and the verdict Review are those that release 0.1.0 showed.
 */
const terms = [
  ...['node', 'agent', 'line', 'station', 'camera', 'view', 'setup', 'frame', 'product', 'recipe'],
  ...[
    'cycle time',
    'budget',
    'review share|parts to review',
    'grade',
    'score',
    'called|false call',
    'AUROC',
    'threshold',
  ],
  ...['model', 'template', 'region', 'revision', 'draft', 'master', 'calibration', 'locator'],
  ...['YAML', 'ONNX', 'replay', 'gate', 'test set', 'backbone', 'anomaly', 'heatmap', 'candidate'],
]

type Seen = 'click' | 'number' | 'term' | 'part'

/** Runs in the page. Reports each click, and each term as soon as it is rendered, also below the fold. */
function observe(patterns: string[]): void {
  const report = (kind: Seen, what = '') =>
    (window as unknown as { journeySaw(kind: Seen, what: string): void }).journeySaw(kind, what)
  const nameOf = (it: HTMLElement) =>
    (it.ariaLabel ?? (it.closest('label, button') ?? it).textContent).trim().slice(0, 30)

  // Playwright fills a field and chooses files without the click that a person needs, so that click is added.
  let entered: EventTarget | null = null
  addEventListener(
    'pointerdown',
    ({ target }) => {
      entered = (target as HTMLElement).closest('label')?.control ?? target
      report('click', nameOf(target as HTMLElement))
    },
    true,
  )
  addEventListener(
    'input',
    ({ target }) => {
      const field = target as HTMLInputElement
      if (field !== entered || field.type === 'file') report('click', nameOf(field))
      if (field.localName === 'select') report('click', field.value)
      else if (/^-?[\d.]+$/.test(field.value)) report('number', nameOf(field))
      entered = field
    },
    true,
  )

  const unseen = new Set(patterns)
  const reader = new MutationObserver(() => {
    if (document.querySelector('.start-result')) {
      reader.disconnect()
      return report('part')
    }
    if (document.documentElement.lang !== 'en') return
    const text = document.body?.innerText ?? ''
    for (const term of unseen) {
      const found = new RegExp(`.{0,30}\\b(${term})s?\\b.{0,30}`, 'i').exec(text)
      if (found && unseen.delete(term)) report('term', `${term.split('|')[0]}\n${found[0]}`)
    }
    if ([...document.querySelectorAll('.badge.review')].some((it) => it.checkVisibility())) {
      report('term', 'the verdict Review\n')
    }
  })
  reader.observe(document, {
    subtree: true,
    childList: true,
    characterData: true,
    attributeFilter: ['open', 'hidden'],
  })
}

const journeys = new WeakMap<Page, Journey>()

/** Counts clicks until finish, and terms until the first inspected part is on the screen. */
export class Journey {
  readonly clicks: string[] = []
  private readonly numbers = new Set<string>()
  /** Each with the words around its first use. */
  private readonly terms = new Map<string, string>()
  private readonly page: Page
  private pauses = 0
  private sawPart = false

  private constructor(page: Page) {
    this.page = page
  }

  /** Opens an empty node, and gives a name. The test must use `operator: ''` and `cameras: true`. */
  static async start(page: Page, url: string): Promise<Journey> {
    const journey = new Journey(page)
    journeys.set(page, journey)
    await page.exposeFunction('journeySaw', (kind: Seen, what: string) => journey.saw(kind, what))
    await page.addInitScript(observe, terms)
    // A person is slower than the start of the node's camera agent.
    await expect.poll(async () => (await fetch(`${url}v1/agents`)).text()).toContain('canAdd')
    await page.goto(`${url}?lang=en&theme=light`)
    await page.getByRole('dialog', { name: 'Welcome to Assay' }).getByRole('textbox').fill('Eve')
    await button(page, 'Begin').click()
    return journey
  }

  private saw(kind: Seen, what: string): void {
    const [name, context] = what.split('\n')
    if (kind === 'part') this.sawPart = true
    if (kind === 'term' && !this.sawPart && !this.terms.has(name)) this.terms.set(name, context)
    if (kind === 'click' && !this.pauses) this.clicks.push(name)
    if (kind === 'number' && !this.pauses) this.numbers.add(name)
  }

  /** Reports arrive in order, so all earlier ones are in when this one returns. */
  private flush = () => this.page.evaluate('journeySaw("", "")')

  /** The terms of these steps still count. */
  async uncounted(steps: () => Promise<unknown>): Promise<void> {
    await this.flush()
    this.pauses++
    await steps()
    await this.flush()
    this.pauses--
  }

  /** Prints the clicks of one job, checks them against its bar, and returns their number. The next job begins at 0. */
  async endJob(name: string, bar: number): Promise<number> {
    await this.flush()
    const clicks = this.clicks.splice(0)
    process.stdout.write(`${name}: ${clicks.length} clicks: ${clicks.join(' | ')}\n`)
    expect.soft(clicks.length, name).toBeLessThanOrEqual(bar)
    return clicks.length
  }

  /** Prints the counts, and checks them against their bars. */
  async finish(bars: { clicks: number; numbers?: number; terms?: number }): Promise<void> {
    await this.flush()
    const clicks = `${this.clicks.length} clicks: ${this.clicks.join(' | ')}`
    const met = `${this.terms.size} terms: ${[...this.terms.keys()].join(', ')}`
    process.stdout.write(`${clicks}\n${this.numbers.size} numbers typed\n${met}\n`)
    expect(this.sawPart, 'an inspected part was shown').toBe(true)
    expect(this.clicks.length, clicks).toBeLessThanOrEqual(bars.clicks)
    expect(this.numbers.size, [...this.numbers].join()).toBeLessThanOrEqual(
      bars.numbers ?? Infinity,
    )
    expect([...this.terms.keys()], 'the terms are being read').toContain('product')
    expect
      .soft(this.terms.size, [...this.terms].join('\n'))
      .toBeLessThanOrEqual(bars.terms ?? maxTerms)
  }
}

const button = (page: Page, name: string | RegExp) =>
  page.getByRole('button', { name, exact: true })

/** The checks of each card. */
const cards = {
  'Is it damaged?': ['Surface defects', 'Known defects', 'Your own model'],
  'Which kind is it?': ['Which kind is it?'],
  'Is the level or size right?': ['A level', 'A side edge', 'A circle', 'A dimension'],
  'Is everything there?': ['Count by contrast', 'Count by example', 'Presence'],
  'Is the colour right?': ['Area of a colour', 'Shade of a colour'],
  'Is the code or print right?': ['A code', 'Print'],
  'Is each part good?': ['Several parts in one image'],
}

/** Presses the card that offers a check, and then the check, unless the card has chosen it already. */
export async function chooseCheck(page: Page, check: RegExp): Promise<void> {
  const [card, checks] = Object.entries(cards).find(([, all]) => all.some((it) => check.test(it)))!
  await page.locator('.check-cards').getByRole('button', { name: card }).click()
  if (checks.length === 1) return
  const choice = page.locator('.check-choices').getByRole('button', { name: check })
  if ((await choice.getAttribute('aria-pressed')) === 'false') await choice.click()
}

/** Fills in New product, and chooses a check. */
export async function beginProduct(page: Page, name: string, image: string, check: RegExp) {
  await page.getByRole('textbox', { name: 'Product name' }).fill(name)
  await page.getByLabel('Images of good parts', { exact: true }).setInputFiles(image)
  await chooseCheck(page, check)
}

async function save(page: Page, action: RegExp, reason?: string): Promise<void> {
  await button(page, 'Save').click()
  const dialog = page.getByRole('dialog', { name: /^Save / })
  if (reason) await dialog.getByLabel('Reason').fill(reason)
  await dialog.getByRole('button', { name: action }).click()
  await expect(dialog).toBeHidden()
}

/** A new product needs no reason, and goes on to its tab Run. */
export async function saveAndRelease(page: Page, reason?: string): Promise<void> {
  const last = page.locator('.panel-foot > .button-primary')
  if ((await last.textContent()) === 'Save') return save(page, /Save and release/, reason)
  await button(page, 'Create product').click()
  await expect(page).toHaveURL(/\/run\b/)
}

/** Goes on to the draft under Versions. */
export const saveDraft = (page: Page, reason: string) => save(page, /Save as draft/, reason)

/** Opens a tab of a product's page. */
export async function openTab(page: Page, name: string): Promise<void> {
  const link = page.getByRole('navigation', { name: 'Sections' }).getByRole('link', { name })
  await link.click()
  await expect(link).toHaveAttribute('aria-current', 'true')
}

/** On the tab Run, asks for a folder, and copies up to 12 images into it. The copy counts as one drag in a file manager. */
export async function runFolder(page: Page, files: string[]): Promise<void> {
  await button(page, 'Use a folder').click()
  const folder = await page.getByTestId('folder').innerText()
  for (const file of files) copyFileSync(file, join(folder, basename(file)))
  journeys.get(page)?.clicks.push('(copy the files)')
  const parts = page.getByRole('list', { name: 'Latest parts' }).getByRole('listitem')
  await expect(parts).toHaveCount(files.length)
}
