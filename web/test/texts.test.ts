// The convention of the texts. See "Texts" in README.md.
import { readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { parseSync } from 'vite'
import { describe, expect, test } from 'vitest'
import { textsFor, type Language } from '../src/i18n/index.ts'
import { brokenRules, notations, otherWords } from './wording.ts'

const files = readdirSync('src', { recursive: true, encoding: 'utf8' })
const folders = files.filter((file) => basename(file) === 'i18n')
const read = (file: string) => readFileSync(`src/${file}`, 'utf8')

/** Prints as <n>. It also serves as a list, and as an object with any field. */
const argument = (n: number) =>
  new Proxy([`<${n}>`], {
    get: (list, key) =>
      typeof key === 'symbol' || key in list ? Reflect.get(list, key) : `<${n}>`,
  })

/** Every text with its dotted key. A function is called with the same arguments in each language. */
const render = (texts: object, prefix = ''): [string, string][] =>
  Object.entries(texts).flatMap(([name, value]): [string, string][] => {
    const key = prefix + name
    if (typeof value === 'object') return render(value, `${key}.`)
    return [[key, typeof value === 'function' ? value(...[0, 1, 2, 3].map(argument)) : value]]
  })

async function load(folder: string, language: Language) {
  if (folder === 'i18n') return render(textsFor(language))
  const { texts } = await import(resolve('src', folder, 'index.ts'))
  return render(texts[language])
}

/** Each rule, with a pattern that breaks it. The words are those of docs/reference/glossary.md. */
const rules: Record<Language, Record<string, RegExp>> = {
  en: {
    'no empty text, and no stray space': /^$|^\s|\s$|\s\s/,
    'typographic quotes and ellipsis, and no exclamation': /['"!]|\.\.\./,
    'a space before %': /[\d>]%/,
    'sentence case': /^[A-Z][a-z]+( [A-Z][a-z]+)+$/,
    'the last of several sentences ends too': /[a-z]\. [A-Z].*[a-z]$/,
    'a unit follows a comma': / in (pixels|seconds)$|\((px|ms|s)\)$/,
    'say budget': /time limit/i,
    'say threshold': /(fail|review) limit/i,
    'say gate': /release check/i,
    'say template': /reference image/i,
    'say consumer': /receiver/i,
    'say log in, and admin': /sign(ed)? in|administrator/i,
    'words that a newcomer does not understand': /held.out|first runs|weakest step/i,
    'say fail, bad or eject': /\breject(s|ed|ing|ion)?\b/i,
    'say challenge part, and challenge': /master (part|check)|checks? with challenge/i,
    'the gate blocks a draft': /gate (has )?(refus|h[eo]ld)/i,
    'only a part is held': /(entry|file|folder|set|node) (that )?holds/i,
    'a part is freed': /releas\w+ (a |the |this )?part/i,
  },
  zh: {
    'no empty text, and no stray space': /^$|^\s|\s$|\s\s/,
    'typographic quotes and ellipsis, and no exclamation': /['"!！]|\.\.\./,
    'a space before %': /[\d>]%/,
    'full-width punctuation': /\p{sc=Han}[,.:;?()]|[,:;?()]\p{sc=Han}/u,
    'a space beside Latin letters and digits': /\p{sc=Han}\w|\w\p{sc=Han}/u,
    'no English sentence': /^[A-Z][a-z]+ [a-z]+ [a-z]+/,
    'say 您': /你/,
    'say 模板': /参考图|标准图/,
    'say 采集程序': /相机代理/,
    'say 不合格 or 不良': /拒收|误拒/,
  },
}

const endings: Record<string, string> = { '。': '.', '？': '?', '：': ':' }
function endingOf(text: string): string {
  const mark = text.match(/[.?:…。？：]$/)?.[0] ?? ''
  return endings[mark] ?? mark
}

describe.each(folders)('%s', async (folder) => {
  const texts = { en: await load(folder, 'en'), zh: await load(folder, 'zh') }
  const eachText = (language: Language, property: (text: string) => unknown) =>
    Object.fromEntries(texts[language].map(([key, text]) => [key, property(text)]))

  // The type checker accepts a function that ignores its parameters.
  test('both languages have the same keys, and show the same arguments', () => {
    const argumentsIn = (text: string) => new Set(text.match(/<\d>/g))
    // A folder with few texts may have no parameter at all.
    if (read(`${folder}/en.ts`).includes('=>')) expect(texts.en.join()).toContain('<0>')
    expect(eachText('zh', argumentsIn)).toEqual(eachText('en', argumentsIn))
  })

  test('a translation ends with the same mark', () => {
    expect(eachText('zh', endingOf)).toEqual(eachText('en', endingOf))
  })

  test('a key outside a group is in camelCase', () => {
    expect(texts.en.filter(([key]) => !/^[a-z][a-zA-Z0-9]*(\.|$)/.test(key))).toEqual([])
  })

  test('only English states types, and it has no cast or plural of its own', () => {
    expect(read(`${folder}/zh.ts`).match(/: \(\w+: .*/g)).toBeNull()
    expect(read(`${folder}/en.ts`).match(/[})] as [A-Z].*|=== 1 \?.*/g)).toBeNull()
  })

  test.each(['en', 'zh'] as const)('spelling and words in %s', (language) => {
    const faults = Object.entries(rules[language]).flatMap(([rule, broken]) =>
      texts[language].filter(([, text]) => broken.test(text)).map(([key]) => `${key}: ${rule}`),
    )
    expect(faults).toEqual([])
  })
})

test('NG names only a signal to a PLC or a lamp', () => {
  const withNG = files.filter((file) => /\b(en|zh)\.ts$/.test(file) && /\bNG\b/.test(read(file)))
  expect(withNG.map(dirname)).toEqual(['console/stations/i18n', 'console/stations/i18n'])
})

test('only a recipe calls a part a board', () => {
  // A Hermes line carries only boards, and 模板 means template.
  const texts = [...render(textsFor('en')), ...render(textsFor('zh', { en: 'board' }))]
  const offending = texts.filter(
    ([key, text]) => !key.startsWith('waitingBoard.') && /board|(?<!模)板/i.test(text),
  )
  expect(offending).toEqual([])
  expect(textsFor('en', { en: 'lid' }).decisionKinds.judged_good).toBe('Whole lid good')
  expect(textsFor('zh', { 'zh-CN': '板' }).thisPart).toBe('当前板')
})

test('translations stand only in a folder i18n', () => {
  const strays = files
    .filter((file) => /\.tsx?$/.test(file) && !folders.includes(dirname(file)))
    .filter((file) => /\p{sc=Han}/u.test(read(file).replace(/\/\/.*|\/\*[^]*?\*\//g, '')))
  expect(strays).toEqual([])
})

interface SyntaxNode {
  type?: string
  name?: { name: string }
  operator?: string
  quasis?: { value: { cooked: string } }[]
  openingElement?: SyntaxNode
  value?: string | SyntaxNode
}

/** Every string in a syntax tree, with a placeholder for each value in a template. */
function stringsIn(node: SyntaxNode | null): string[] {
  if (typeof node !== 'object' || !node || node.type === 'ImportDeclaration') return []
  if (node.type === 'Property') return stringsIn(node.value as SyntaxNode)
  if (node.type === 'BinaryExpression' && node.operator !== '+') return []
  if (node.type === 'Literal') return [String(node.value)]
  const own = node.quasis ? [node.quasis.map(({ value }) => value.cooked).join('<0>')] : []
  return [...own, ...Object.values(node).flatMap(stringsIn)]
}

// This reads the source, because calling a text's function shows only one of its branches.
test('every text has the page’s word for each thing, and no recipe key', () => {
  const strings = files
    .filter((file) => folders.includes(dirname(file)) && /(en|zh)\.ts$/.test(file))
    .flatMap((file) =>
      stringsIn(parseSync(file, read(file)).program).map((text) => ({ file, text })),
    )
  expect(strings).toContainEqual({ file: 'i18n/en.ts', text: '<0>, version <0>' })
  const faults = strings.flatMap(({ file, text }) =>
    brokenRules({ ...otherWords, ...notations }, text).map((rule) => `${file}: ${rule}: ${text}`),
  )
  expect(faults).toEqual([])
})

test('the node’s English reaches the page only through NodeText', () => {
  const withEnglish = files.filter(
    (file) => file.endsWith('.tsx') && read(file).includes('lang="en"'),
  )
  // The others show YAML, or the names of fields in a PLC's software.
  expect(withEnglish.map((file) => basename(file, '.tsx')).toSorted()).toEqual([
    'Comparison',
    'EtherNetIp',
    'Models',
    'NodeText',
    'YamlEditor',
  ])
})

/** The literal texts that markup shows, except commands and keys. */
function literalsIn(node: SyntaxNode | null): unknown[] {
  if (typeof node !== 'object' || !node) return []
  if (/^(code|pre|kbd)$/.test(node.openingElement?.name?.name ?? '')) return []
  if (node.type === 'JSXText') return [node.value]
  const isShown = node.type === 'JSXAttribute' && /(title|label|alt|hint)$/.test(node.name!.name)
  const own = isShown ? [(node.value as SyntaxNode | null)?.value ?? ''] : []
  return [...own, ...Object.values(node).flatMap(literalsIn)]
}

test('markup has no word of its own but the name', () => {
  const words = files
    .filter((file) => file.endsWith('.tsx'))
    .flatMap((file) => literalsIn(parseSync(file, read(file)).program))
    .flatMap((text) => String(text).match(/\p{L}{3,}/gu) ?? [])
  expect(new Set(words)).toEqual(new Set(['Assay']))
})
