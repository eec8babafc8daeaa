// The rules for a message to a person. The browser tests apply them too.
import { readFileSync } from 'node:fs'

const reference = readFileSync(`${import.meta.dirname}/../../docs/reference/recipe.md`, 'utf8')

/** Every key of a recipe with its path, such as tools.NAME.count.min_area_px. */
export const recipePaths = [...reference.matchAll(/^\| `(.*?)`/gm)].map(([, path]) => path)

/** The keys that are no ordinary words, such as reject_at. A user's own name may have an underscore too. */
const distinctKeys = new Set(recipePaths.join().match(/\w+_\w+/g))
const dottedPaths = recipePaths
  .filter((path) => path.includes('.'))
  .map((path) =>
    path.replaceAll('.', '\\.').replaceAll('[]', '\\[\\d*\\]').replaceAll('NAME', '[^.\\s]+'),
  )
const recipeKey = new RegExp(`\\b(${[...distinctKeys, ...dottedPaths].join('|')})\\b`)

/** Matches a word, unless it is part of a name such as frame-1.png. */
const word = (english: string, chinese: string) =>
  new RegExp(`(?<![\\w./-])(${english})s?(?![\\w/-]|\\.\\w)|${chinese}`, 'i')

/** The page has one word for each thing. Each rule has a pattern for the other words, in both languages. */
export const otherWords = {
  'say product': word('recipe', '配方'),
  'say check, or box': word('tool|region', '工具|区域|检测项'),
  'say version': word('revision', '修订'),
  'say images': word('collection|test set|frame|picture|photo', '图像集|测试集|帧|图片|照片'),
  'say Teach again': /^Learn\b|[Ll]earn again|重新学习/,
}

/** What no text on the page may contain, even if it is put together from data. */
export const notations = {
  'a recipe key': recipeKey,
  'a raw error': /Failed to fetch|signal timed out|^HTTP \d{3}$|(^|: )(invalid|stale): /,
  'a version that is not written out': /\brev\. |[\w>]@(\d+(?![\w-]|\.\d)|<)/,
}

export const brokenRules = (rules: Record<string, RegExp>, text: string) =>
  Object.keys(rules).filter((rule) => rules[rule].test(text))

/** What is wrong with the words of a message. Quoted names and commands may have any word. */
export const wordFaults = (text: string) =>
  brokenRules(
    otherWords,
    text.replaceAll(/".*?"|“.*?”|`.*?`|\B'.*?'\B|\bassayd?( [a-z-]+){1,2}/g, ''),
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
    'a recipe key': recipeKey.test(text) || /\b(image|recipes|models|parts)\.[a-z]/.test(text),
    'English on the Chinese page':
      language === 'zh' && (isFallback || /([a-z]+[,:]? ){3}[a-z]+/i.test(text)),
  }
  return Object.entries(faults).flatMap(([fault, isFound]) => (isFound ? [fault] : []))
}
