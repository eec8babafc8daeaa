// The accessibility and layout checks that every view must pass.
import { AxeBuilder } from '@axe-core/playwright'
import { expect, type Page } from '@playwright/test'
import { screenshotDir } from './environment.ts'
import type { ReviewPage } from './review-page.ts'

export async function axeViolations(page: Page): Promise<string[]> {
  // Legacy mode opens no second page for frames. Our pages have none, and it halves the time.
  const axe = new AxeBuilder({ page }).setLegacyMode(true).options({ resultTypes: ['violations'] })
  const { violations } = await axe.analyze()
  return violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id}: ${node.target} ${node.failureSummary}`),
  )
}

/** Names the controls that are too small for a finger, what is cut off, and what overlaps. */
export function layoutFaults(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const minTargetSize = 43.5 // 44 px, less rounding
    const tabletWidth = 820
    const searchBar = ':has(> [role=search])'
    const bars = `${searchBar}, [role=toolbar], footer`
    const gridRow = ':has(> * > button + a)'

    const box = (element: Element) => element.getBoundingClientRect()
    const name = (element: Element) => `<${element.localName}> ${element.textContent.slice(0, 20)}`
    const rendered = (selector: string) =>
      [...document.querySelectorAll(selector)].filter((element) => box(element).width > 0)

    const tooSmall = rendered('button, input, select, a').filter((control) => {
      const { width, height } = box(control.closest('label') ?? control)
      return Math.min(width, height) < minTargetSize
    })

    // On a phone the header scrolls sideways.
    const mustFit = [bars, gridRow, 'aside', `:is(${bars}, header, aside) :is(button, a)`]
    mustFit.push('main > nav > button', 'button[aria-pressed]')
    if (innerWidth >= tabletWidth) mustFit.push('header')
    const cutOff = rendered(mustFit.join()).filter((element) => {
      const overflows = element.scrollWidth > element.clientWidth + 1
      return overflows || (!element.matches('header *') && box(element).right > innerWidth)
    })

    const overlap = (a: DOMRect, b: DOMRect) =>
      Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
      Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1
    const containers = `${bars}, :has(> header), header, main, main > nav, :has(> [role=toolbar] + *)`
    const overlapping = rendered(containers).flatMap((container) => {
      // Dialogs and the notice float above the rest.
      const children = [...container.children].filter(
        (e) => !e.matches('dialog, span[role=status]'),
      )
      return children.flatMap((child, index) =>
        children
          .slice(0, index)
          .filter((sibling) => overlap(box(child), box(sibling)))
          .map((sibling) => `${name(child)} overlaps ${name(sibling)}`),
      )
    })

    return [
      ...tooSmall.map((element) => `too small for a finger: ${name(element)}`),
      ...cutOff.map((element) => `does not fit: ${name(element)}`),
      ...overlapping,
    ]
  })
}

export async function allFaults(page: Page): Promise<string[]> {
  return [...(await axeViolations(page)), ...(await layoutFaults(page))]
}

/**
 * Checks a view in English on the dark theme, and in Chinese on the light one.
 * Two of the four combinations are enough: no colour depends on the language.
 */
export async function audit(review: ReviewPage, view: string, findFaults = allFaults) {
  for (const language of ['en', 'zh']) {
    await review.screenshot(`${view}-${language}`)
    expect.soft(await findFaults(review.page), `${view}, ${language}`).toEqual([])
    await review.toggleLanguageAndTheme()
  }
}

const tablet = { width: 820, height: 1100 }

/**
 * Audits a view of the console. A run for screenshots takes all four combinations of language and
 * theme, also on a tablet. In any other run, `quick` leaves out the second language.
 */
export async function auditConsole(
  review: ReviewPage,
  view: string,
  { quick = false, findFaults = allFaults } = {},
) {
  const { page } = review
  if (!screenshotDir) {
    if (!quick) return audit(review, view, findFaults)
    return expect.soft(await findFaults(page), view).toEqual([])
  }

  const auditBothThemes = async (name: string) => {
    for (const suffix of ['', '-inverse']) {
      await audit(review, name + suffix, findFaults)
      await review.toggleTheme()
    }
  }
  await auditBothThemes(view)
  const size = page.viewportSize()!
  if (size.width <= tablet.width) return
  await page.setViewportSize(tablet)
  await auditBothThemes(`${view}-tablet`)
  await page.setViewportSize(size)
  // An image's marks follow the new size one frame later, and the test may read their places next.
  await page.evaluate(async () => {
    await new Promise(requestAnimationFrame)
    await new Promise(requestAnimationFrame)
  })
}
