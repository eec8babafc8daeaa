// What every view must pass.
import { AxeBuilder } from '@axe-core/playwright'
import type { Page } from 'playwright-core'

/** Returns the findings of axe, and the faults of the layout. */
export async function audit(page: Page): Promise<string[]> {
  // Legacy mode spares a second page for frames, which ours has none of: half the time.
  const { violations } = await new AxeBuilder({ page })
    .setLegacyMode(true)
    .options({ resultTypes: ['violations'] })
    .analyze()
  return [
    ...violations.flatMap((v) => v.nodes.map((n) => `${v.id}: ${n.target} ${n.failureSummary}`)),
    ...(await page.evaluate(layoutFaults)),
  ]
}

/** Runs in the page. Names controls that are smaller than a finger (44 px), what is cut off, and what overlaps. */
export function layoutFaults(): string[] {
  const all = (selector: string) =>
    [...document.querySelectorAll(selector)].filter((e) => e.getBoundingClientRect().width > 0)
  const name = (e: Element) => `${e.className} ${e.textContent?.slice(0, 20)}`
  const small = all('button, input, select, a').filter((e) => {
    const { width, height } = (e.closest('label') ?? e).getBoundingClientRect()
    return Math.min(width, height) < 43.5
  })
  const cut = all(
    `${innerWidth >= 820 ? '.top, ' : ''}.finder, .tools, .keys, .why, .tool, .key, .partrow`,
  ).filter(
    (e) =>
      e.scrollWidth > e.clientWidth + 1 ||
      (!e.matches('.top *') && e.getBoundingClientRect().right > innerWidth),
  )
  const overlaps = all('.page, .top, .desk, .finder, .middle, .tools, .keys, .queue').flatMap(
    (parent) => {
      const children = [...parent.children].filter((e) => !e.matches('dialog, .notice'))
      return children.flatMap((e, i) =>
        children.slice(0, i).flatMap((other) => {
          const a = e.getBoundingClientRect(),
            b = other.getBoundingClientRect()
          const shared = Math.min(
            Math.min(a.right, b.right) - Math.max(a.left, b.left),
            Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top),
          )
          return shared > 1 ? `${name(e)} overlaps ${name(other)}` : []
        }),
      )
    },
  )
  return [
    ...small.map((e) => `too small for a finger: ${name(e)}`),
    ...cut.map((e) => `does not fit: ${name(e)}`),
    ...overlaps,
  ]
}
