// The product's editor: its canvas, its panel, and what must hold for their layout.
import { expect, type Page } from '@playwright/test'
import { audit } from './audit.ts'
import { screenshotDir } from './environment.ts'
import { chooseCheck } from './journey.ts'
import type { ReviewPage } from './review-page.ts'

export const canvas = (page: Page) => page.getByRole('application', { name: /what was found$/ })
export const panel = (page: Page) => page.getByRole('region', { name: 'Settings', exact: true })
export const marks = (page: Page, role: string) => canvas(page).locator(`[data-mark=${role}]`)
export const bar = (page: Page, name: string) =>
  panel(page).getByRole('group', { name, exact: true })
export const field = (page: Page, name: string) => panel(page).getByRole('spinbutton', { name })

export const tryFiles = (page: Page, files: string | string[]) =>
  page.getByLabel('Test image', { exact: true }).setInputFiles(files)

/** Waits for the verdict on the shown image, by the recipe as it is now. */
export const expectVerdict = (page: Page, verdict: string) =>
  expect(page.getByTestId('try-verdict')).toHaveAttribute('data-verdict', verdict)

/** Where a pixel of an image of a size is on the screen, while all of the image is shown. */
export async function placeOf(
  page: Page,
  [width, height]: number[],
  x: number,
  y: number,
  stage = canvas(page),
) {
  const pane = (await stage.boundingBox())!
  const zoom = 0.99 * Math.min(pane.width / width, pane.height / height)
  return {
    x: pane.x + pane.width / 2 + (x - width / 2) * zoom,
    y: pane.y + pane.height / 2 + (y - height / 2) * zoom,
  }
}

/** Chooses a check, and drags a box if one is given. */
export async function addCheck(review: ReviewPage, check: RegExp, size: number[], box?: number[]) {
  const { page } = review
  await review.button('Add a check').click()
  await chooseCheck(page, check)
  if (box) {
    await expect(panel(page).getByText(/^Drag a box/)).toBeVisible()
    const [left, top, right, bottom] = box
    await review.drag(
      await placeOf(page, size, left, top),
      await placeOf(page, size, right, bottom),
    )
  }
  await expect(review.button('Checks')).toHaveAttribute('aria-current', 'true')
}

/** The shares of the window that the canvas has, and that the image's own pixels cover on it. */
export const shareOfWindow = (page: Page) =>
  canvas(page)
    .locator('canvas')
    .evaluate((it: HTMLCanvasElement) => {
      const { data } = it.getContext('2d')!.getImageData(0, 0, it.width, it.height)
      const painted = data.filter((alpha, i) => i % 4 === 3 && alpha > 0).length
      const all = innerWidth * innerHeight * devicePixelRatio ** 2
      return { canvas: (it.width * it.height) / all, image: painted / all }
    })

export async function expectNoScrolling(page: Page): Promise<void> {
  const hidden = await page
    .locator('.panel-body')
    .evaluate((it) => it.scrollHeight - it.clientHeight)
  expect.soft(hidden, 'px of the panel that need scrolling').toBe(0)
  await expect(page.locator('.recipe-editor')).toBeInViewport({ ratio: 1 })
}

/** Returns the chosen options that are too wide for their lists. */
export const cutOffOptions = (page: Page) =>
  panel(page)
    .getByRole('combobox')
    .evaluateAll((lists: HTMLSelectElement[]) => {
      const paddingAndArrow = 24
      const pen = new OffscreenCanvas(1, 1).getContext('2d')!
      return lists.flatMap((list) => {
        const { fontSize, fontFamily } = getComputedStyle(list)
        pen.font = `${fontSize} ${fontFamily}`
        const { text } = list.selectedOptions[0]
        return pen.measureText(text).width > list.clientWidth - paddingAndArrow ? [text] : []
      })
    })

/** Audits the editor at 1280 x 800. A run for screenshots adds a large screen, with the themes swapped. */
export async function auditEditor(review: ReviewPage, view: string): Promise<void> {
  const { page } = review
  const share = await shareOfWindow(page)
  process.stdout.write(
    `${view}: canvas ${share.canvas.toFixed(3)}, image ${share.image.toFixed(3)} of the window\n`,
  )
  expect.soft(share.canvas).toBeGreaterThanOrEqual(0.5)
  await expectNoScrolling(page)
  await audit(review, view)
  if (!screenshotDir) return
  const size = page.viewportSize()!
  await page.setViewportSize({ width: 1920, height: 1080 })
  await review.toggleTheme()
  await audit(review, `${view}-large`)
  await review.toggleTheme()
  await page.setViewportSize(size)
}
