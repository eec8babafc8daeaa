// Watches every text that any browser test brings to the page.
import type { BrowserContext } from '@playwright/test'
import { brokenRules, notations, wordFaults, wordingFaults } from '../../test/wording.ts'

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

/** Runs in the page. Reports each new text that is a message of the node, or may contain a key, a version or a raw error. */
function reportTexts(): void {
  // These show a file, a command or a record of the audit log as it is.
  const verbatim =
    'code, pre, style, textarea, .yaml-editor, .cm-tooltip, .versions-diff, [data-verbatim]'
  const suspect = /[_@]|[a-z\]]\.[a-z]|rev\.|fetch|timed out|HTTP|invalid|stale/
  const reported = new Set<string>()
  const visit = (node: Node) => {
    node.childNodes.forEach(visit)
    const parent = node.parentElement
    if (!(node instanceof Text) || !parent?.isConnected || parent.closest(verbatim)) return
    const isMessage = parent.matches('span[lang=en], [data-problem], p.error')
    if (!isMessage && !suspect.test(node.data)) return
    const shown = JSON.stringify({ text: node.data, isMessage })
    if (!reported.has(shown)) console.debug(`text shown: ${shown}`)
    reported.add(shown)
  }
  new MutationObserver((changes) => {
    for (const { type, target, addedNodes } of changes) {
      if (type === 'characterData') visit(target)
      else addedNodes.forEach(visit)
    }
  }).observe(document, { subtree: true, childList: true, characterData: true })
}

/** A command must be shown as it is typed, for example with the model gum@1. */
const withoutModelsInCommands = (text: string) =>
  text.replaceAll(/(['"`])assayd? .*?\1/g, (command) => command.replaceAll(/\S+@\d+/g, ''))

const textFaults = ({ text, isMessage }: { text: string; isMessage: boolean }) => [
  ...brokenRules(notations, withoutModelsInCommands(text)),
  ...(isMessage ? wordFaults(text) : []),
]

/** Adds to `faults` whenever a page of the context shows a faulty text. */
export async function watchWording(context: BrowserContext, faults: string[]): Promise<void> {
  context.on('console', (message) => {
    const [, kind, json] = /^(problem|text) shown: (.*)/s.exec(message.text()) ?? []
    const faultsOf = kind === 'text' ? textFaults : wordingFaults
    if (json) faults.push(...faultsOf(JSON.parse(json)).map((fault) => `${fault}: ${json}`))
  })
  await context.addInitScript(reportProblems)
  await context.addInitScript(reportTexts)
}
