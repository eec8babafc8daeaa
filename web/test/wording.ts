// The rules for a message to a person. The browser tests apply them too.
import { readFileSync } from 'node:fs'

/** The keys that are no ordinary words, such as reject_at. A user's own name may have an underscore too. */
const reference = readFileSync(`${import.meta.dirname}/../../docs/reference/recipe.md`, 'utf8')
const recipeKeys = new Set(
  reference
    .match(/^\| `.*?`/gm)!
    .join()
    .match(/\w+_\w+/g),
)

/** A message as the page showed it. */
export interface Shown {
  code: string
  /** Without its code elements, which are for what must really be typed in a shell. */
  text: string
  language: string
  /** The page had no sentence, and showed the node's text. */
  isFallback: boolean
}

/** What is wrong with a message. A name may be English, so it takes four words in a row to make a sentence. */
export function wordingFaults({ code, text, language, isFallback }: Shown): string[] {
  const faults = {
    'a code without a sentence, or without its parameters': code !== '' && isFallback,
    'a shell command': /\bassay(d|-\w+)? [a-z-]|\s--[a-z]/.test(text),
    'a recipe key':
      text.split(/\W/).some((word) => recipeKeys.has(word)) ||
      /\b(image|recipes|models|parts)\.[a-z]/.test(text),
    'English on the Chinese page':
      language === 'zh' && (isFallback || /([a-z]+[,:]? ){3}[a-z]+/i.test(text)),
  }
  return Object.entries(faults).flatMap(([fault, isFound]) => (isFound ? [fault] : []))
}
