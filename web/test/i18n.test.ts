import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { formatAge, formatDuration, pickLabel, textsFor } from '../src/i18n/index.ts'

/** Every text by its dotted key. A function is called with the same arguments in each language. */
function render(texts: object, prefix = ''): Record<string, string> {
  const entries = Object.entries(texts).flatMap(([name, value]): [string, string][] => {
    const key = prefix + name
    if (typeof value === 'object') return Object.entries(render(value, `${key}.`))
    if (typeof value !== 'function') return [[key, value]]
    if (key === 'standingFinding') return [[key, value({ kind: '', run: '<0>', view: '<1>' })]]
    // A one-element array prints as its element, and also serves the texts that take a list.
    return [[key, value(['<0>'], ['<1>'], ['<2>'])]]
  })
  return Object.fromEntries(entries)
}

const english = render(textsFor('en'))
const chinese = render(textsFor('zh'))

test('both languages have the same keys, at every depth, and no empty text', () => {
  expect(Object.keys(english)).toContain('statistics.period.shift')
  expect(Object.keys(chinese).sort()).toEqual(Object.keys(english).sort())
  const empty = [...Object.entries(english), ...Object.entries(chinese)].filter(([, text]) => !text)
  expect(empty).toEqual([])
})

// The type checker accepts a function that ignores its parameters.
test('a translation shows the same arguments as the English text', () => {
  const argumentsIn = (texts: Record<string, string>) =>
    Object.fromEntries(
      Object.entries(texts).map(([key, text]) => [key, new Set(text.match(/<\d>/g))]),
    )
  expect(argumentsIn(english).repairOf).toEqual(new Set(['<0>']))
  expect(argumentsIn(chinese)).toEqual(argumentsIn(english))
})

test('only a recipe calls a part a board', () => {
  // A Hermes line carries only boards, and 模板 means template.
  const texts = [
    ...Object.entries(english),
    ...Object.entries(render(textsFor('zh', { en: 'board' }))),
  ]
  const offending = texts.filter(
    ([key, text]) => !key.startsWith('waitingBoard.') && /board|(?<!模)板/i.test(text),
  )
  expect(offending).toEqual([])
  expect(textsFor('en', { en: 'lid' }).judged_good).toBe('Whole lid good')
  expect(textsFor('zh', { 'zh-CN': '板' }).thisPart).toBe('当前板')
})

test("a class has the recipe's label in the language, else the English one, else the model's name", () => {
  const labels = { en: 'Short circuit', 'zh-CN': '短路' }
  expect(pickLabel(labels, 'zh', 'short')).toBe('短路')
  expect(pickLabel(labels, 'en', 'short')).toBe('Short circuit')
  expect(pickLabel({ en: 'Spur' }, 'zh', 'spur')).toBe('Spur')
  expect(pickLabel(undefined, 'zh', 'spur')).toBe('spur')
})

test('an age is given in its largest unit', () => {
  const ages = [0, 59_000, 61_000, 7_300_000, 2e8].map((ms) => formatAge(ms, textsFor('en')))
  expect(ages).toEqual(['0 s', '59 s', '1 min', '2 h', '2 d'])
})

test('a duration is rounded to a unit that a person can read', () => {
  const texts = [12.4, 2512, 59_900, 3_599_993].map((ms) => formatDuration(ms, textsFor('en')))
  expect(texts).toEqual(['12 ms', '2.5 s', '1 min', '1 h'])
})

const consoleTexts = readdirSync('src/console', { recursive: true, encoding: 'utf8' }).filter(
  (file) => file.endsWith('texts.ts'),
)

test.each(consoleTexts)('the console is translated: %s', async (file) => {
  const { texts } = await import(`${process.cwd()}/src/console/${file}`)
  const leaves = (value: unknown): string[] =>
    typeof value === 'object' ? Object.values(value!).flatMap(leaves) : [String(value)]
  // Names and units may stay as they are. A text of three English words has been forgotten.
  const untranslated = leaves(texts.zh).filter(
    (text) => !text.includes('=>') && /^[A-Z][a-z]+ [a-z]+ [a-z]+/.test(text),
  )
  expect(leaves(texts.zh)).toHaveLength(leaves(texts.en).length)
  expect(untranslated).toEqual([])
})
