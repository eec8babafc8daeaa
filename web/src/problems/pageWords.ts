// Rewrites the node's English messages, which use the words of the API, in the words of the page. See ADR 0143.
import type { Language } from '../i18n/index.ts'
import { withPlantTimes } from '../i18n/time.ts'
import { texts } from './i18n/index.ts'

const { keys } = texts.en
const isKey = (word: string) => Object.hasOwn(keys, word)

const nouns = new Map([
  ['recipe', 'product'],
  ['recipes', 'products'],
  ['tool', 'check'],
  ['tools', 'checks'],
  ['region', 'box'],
  ['regions', 'boxes'],
  ['sensor region', 'crop'],
  ['frame', 'image'],
  ['frames', 'images'],
  ['a frame', 'an image'],
  ['collection', 'set of images'],
  ['collections', 'sets of images'],
  ['test set', 'set of images'],
  ['test sets', 'sets of images'],
  // A revision's number is not the number of the product's version, so it must not be called one.
  ['revision', 'change'],
  ['revisions', 'changes'],
])

/** In a path such as tools.cap.count.min, a name or an index follows each of these keys. */
const owners = new Map([
  ['tools', 'check'],
  ['regions', 'box'],
  ['classes', 'class'],
  ['camera_settings', 'view'],
  ['challenge.parts', 'challenge part'],
])

/** A key or a path of keys in words. It is undefined for anything else, such as an ordinary word or a file's name. */
function keyInWords(token: string): string | undefined {
  if (!/[_.[]/.test(token) || /\.(ya?ml|txt|json|csv|zip|png|jpe?g)$/i.test(token)) return undefined
  const [, group, name, index, rest] =
    /^(challenge\.parts|\w+)(?:\.([^.]+)|\[(\d+)\])\.?(.*)$/.exec(token) ?? []
  const owner = owners.has(group) && `${owners.get(group)} ${name ?? Number(index) + 1}`
  const path = (owner ? rest : token).replaceAll(/\[\d*\]/g, '').split('.')
  const last = path.at(-1)!
  if (!owner) return path.every(isKey) ? `“${keys[last]}”` : undefined
  return last ? `“${isKey(last) ? keys[last] : last}” of ${owner}` : owner
}

function nounOnPage(token: string): string | undefined {
  const noun = nouns.get(token.toLowerCase())
  return noun && /^[A-Z]/.test(token) ? noun[0].toUpperCase() + noun.slice(1) : noun
}

/** Writes out a key or a model's label, and returns any other token unchanged. */
function writeOut(token: string): string {
  const [, model, version] = /^([\w-]+)@(\d+)$/.exec(token) ?? []
  if (model) return `${model} (version ${version})`
  return keyInWords(token) ?? token
}

/** Quoted names, commands and file paths each make one token, so that no word inside them is replaced. */
const tokens = new RegExp(
  [
    /"[^"]*"|“[^”]*”|`[^`]*`|\B'[^']*'\B/,
    /\bassayd?( [a-z-]+){1,2}/,
    /\b([Aa] frame|[Tt]est sets?|sensor region)(?![\w-])/,
    /[\p{L}\w*@/\\[\]-]+(\.[\p{L}\w*@/\\[\]-]+)*/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
)

/** The key align is also a verb, so only its values tell that the key is meant. */
const alignment =
  /(?<![\w.])align(: | to | is | )((?:(?:rigid|none|silhouette|translation)(?:, | or )?)+)/g

const alignmentInWords = (_: string, joint: string, values: string) =>
  `“${keys.align}”${joint}${values.replace('rigid', 'edges').replace('translation', 'small shift')}`

/** The node puts the kind or origin of an error before its reason, as in "invalid: the name is empty". A quoted name stays. */
const errorKinds = /("[^"]*")|(?<=^|: )(?:invalid|refused|stale): |^(?:exists already|store): /g

/** For example, "the recipe lacks min_area_px" becomes "the product lacks “smallest object”". */
export function inPageWords(message: string): string {
  let previous = ''
  return withPlantTimes(message)
    .replaceAll(errorKinds, '$1')
    .replaceAll(/\bkey "(\w+_\w+)"/g, 'key $1')
    .replaceAll(alignment, alignmentInWords)
    .replaceAll(tokens, (token) => {
      // In "recipe frame", the second word is a name that a person chose.
      const isName =
        /^(recipe|tool|region|class|model|view|station|camera|line) (frame|tool)$/.test(
          `${previous} ${token}`,
        )
      previous = token
      return isName ? `“${token}”` : (nounOnPage(token) ?? writeOut(token))
    })
}

/** For the reason of a change. The node may have put keys into it, but the words of a person must stay. */
export const withoutKeys = (reason: string) => reason.replaceAll(tokens, writeOut)

/** A product's camera settings, which the node writes like "exposure_us=500 gain=2". */
export const formatCameraSettings = (settings: string, language: Language) =>
  settings
    .replace(/exposure_us=[\d.]+/, '$& µs')
    .replaceAll(
      /[ ,]*(\w+)=/g,
      (_, key, at) => `${at ? ' · ' : ''}${texts[language].keys[key] ?? key} `,
    )
