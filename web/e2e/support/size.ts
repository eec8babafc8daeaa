// How much a screen shows.
import { expect, type Page } from '@playwright/test'

/** Runs in the page. Lists what is rendered, also below the fold. A closed fold, menu or tab renders nothing. */
function listShown(): { controls: string[]; words: string[] } {
  const isShown = (element: Element) =>
    element.checkVisibility({ visibilityProperty: true }) && !element.closest('.visually-hidden')
  const roles = ['button', 'link', 'tab', 'checkbox', 'radio', 'slider', 'menuitem', 'textbox']
  const selector = ['a[href], button, input, select, textarea, summary']
    .concat(roles.map((role) => `[role=${role}]`))
    .join()
  const controls = [...document.querySelectorAll<HTMLElement>(selector)].filter(isShown)

  const textsIn = (node: Node): string[] => {
    if (node instanceof Text) return isShown(node.parentElement!) ? [node.data] : []
    if (node instanceof HTMLSelectElement) {
      return isShown(node) ? [node.selectedOptions[0]?.text ?? ''] : []
    }
    if (node instanceof HTMLInputElement) {
      const showsText = isShown(node) && ['text', 'number', 'search'].includes(node.type)
      return showsText ? [node.value || node.placeholder] : []
    }
    return [...node.childNodes].flatMap(textsIn)
  }
  const nameOf = (it: HTMLElement) =>
    it.ariaLabel || textsIn(it.closest('label') ?? it).join(' ') || it.title
  return {
    controls: controls.map((it) => nameOf(it).trim().slice(0, 30)),
    words: textsIn(document.body)
      .flatMap((text) => text.split(/\s+/))
      .filter((word) => /[\p{L}\d]/u.test(word)),
  }
}

/** Lists the controls and the words of the whole window, including numbers, once they have stopped changing. */
export async function measureScreen(page: Page) {
  let shown = await page.evaluate(listShown)
  const hasSettled = async () => {
    const before = shown
    await page.waitForTimeout(2000) // Some panels load their content only after a pause.
    shown = await page.evaluate(listShown)
    return (
      shown.controls.length === before.controls.length && shown.words.length === before.words.length
    )
  }
  await expect.poll(hasSettled).toBe(true)
  return shown
}
