// Watches every warning, objection, reason and refusal that any browser test brings to the page.
import type { BrowserContext } from '@playwright/test'
import { wordingFaults } from '../../test/wording.ts'

/** Runs in the page. */
function reportProblems(): void {
  const reported = new Set<string>()
  const report = () => {
    for (const element of document.querySelectorAll<HTMLElement>('[data-problem]')) {
      const copy = element.cloneNode(true) as HTMLElement
      for (const code of copy.querySelectorAll('code')) code.remove()
      const shown = JSON.stringify({
        code: element.dataset.problem,
        text: copy.textContent,
        // The document's language changes a moment after its texts, so read the element's own.
        language: element.dataset.language ?? '',
        isFallback: element.lang === 'en',
      })
      if (!reported.has(shown)) console.debug(`problem shown: ${shown}`)
      reported.add(shown)
    }
  }
  const changes = { subtree: true, childList: true, characterData: true }
  new MutationObserver(report).observe(document, changes)
}

/** Adds to `faults` whenever a page of the context shows a faulty message. */
export async function watchWording(context: BrowserContext, faults: string[]): Promise<void> {
  context.on('console', (message) => {
    const [, json] = message.text().split('problem shown: ')
    if (json) faults.push(...wordingFaults(JSON.parse(json)).map((fault) => `${fault}: ${json}`))
  })
  await context.addInitScript(reportProblems)
}
