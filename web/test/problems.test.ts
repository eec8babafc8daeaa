// Every code that the node can send has a sentence. See ADR 0143.
import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { texts } from '../src/problems/i18n/index.ts'
import type { Params } from '../src/problems/i18n/sentences.ts'
import { remedyOf } from '../src/problems/remedies.ts'
import { describeProblem, sentenceOf } from '../src/problems/sentence.ts'
import { concerns, concernsNode, onePerCause, onePerProduct } from '../src/problems/subjects.ts'
import { wordingFaults } from './wording.ts'

const sources = ['cluster', 'inference', 'inspection', 'internal', 'models'].flatMap((folder) =>
  readdirSync(`../${folder}`, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.go') && !file.endsWith('_test.go'))
    .map((file) => readFileSync(`../${folder}/${file}`, 'utf8')),
)
const search = (pattern: RegExp) =>
  sources.flatMap((source) => [...source.matchAll(pattern)].map((match) => match[1]))

/** The forms in which the Go code writes a code. */
const codePatterns = [
  /\bProblemf\(\s*"([^"]*)"/g,
  /\bProblemCode += "([^"]*)"/g,
  /\bproblem: +"(PART_\w+)"/g,
  /Reason\w+ +Reason = "(\w+)"/g,
]
const codes = [...new Set(codePatterns.flatMap(search))]

describe.each(['en', 'zh'] as const)('in %s', (language) => {
  const sentences = Object.values(texts[language].sentences).flatMap((it) => Object.entries(it))
  const known = sentences.map(([code]) => code)

  test('every code has exactly one sentence', () => {
    expect(codes).toContain('LIGHT_CHANGED')
    expect(codes.filter((code) => !known.includes(code))).toEqual([])
    expect(known.filter((code, i) => known.indexOf(code) !== i)).toEqual([])
  })

  test('no sentence has a command, a recipe key or the wrong language', () => {
    const anyParams = new Proxy<Params>({}, { get: () => '1', has: () => true })
    const faults = sentences.flatMap(([code, sentence]) => {
      const written = typeof sentence === 'string' ? sentence : sentence(anyParams)
      const text = written.replaceAll(/`.*?`/g, '')
      return wordingFaults({ code, text, language, isFallback: false }).map(
        (it) => `${code}: ${it}`,
      )
    })
    expect(faults).toEqual([])
  })
})

test('no sentence is left over from a warning that is gone', () => {
  const warnings = Object.keys(texts.en.sentences.warnings)
  expect(warnings.filter((code) => !codes.includes(code))).toEqual([])
})

test('the node makes no problem without a code', () => {
  const literals = search(/(?<!assayv1\.)\b(Problem\{[{\s]*(Text|Params):.*)/g)
  // The one exception is a gauge's problemOf, which then takes the code from the error.
  expect(literals).toEqual(['Problem{Text: err.Error()}'])
})

test("an unknown code, or a missing parameter, falls back to the node's text", () => {
  for (const code of ['NEWER', 'constructor', '', 'THRESHOLDS_STALE']) {
    expect(describeProblem({ code, text: 'own text' }, 'zh')).toBe('own text')
    expect(remedyOf({ code })).toBeUndefined()
  }
})

const light = (params: Params) => ({
  code: 'LIGHT_CHANGED',
  params: { station: 'L 1/aoi', camera: 'top', recipe: 'lid', ...params },
})

test('a sentence and its link are written from the parameters', () => {
  const warning = light({ darker: '27', warmer: '9' })
  expect(sentenceOf(warning, 'en')).toContain('top are 27 % darker and 9 % warmer than')
  expect(sentenceOf(light({ warmer: '9', colour: 'compared' }), 'en')).toContain('Ignore colour')
  expect(sentenceOf(warning, 'zh')).toContain('偏暗 27 %、偏暖 9 %')
  expect(remedyOf(warning)?.href).toBe('#stations/L%201/aoi')
})

test('a warning has one subject, and a cause has one warning', () => {
  const subjects = [
    { line: 'L 1', station: 'aoi' },
    { line: 'L' },
    { station: 'oi' },
    { recipe: 'lid' },
  ]
  expect(subjects.map((it) => concerns(light({}), it))).toEqual([true, false, false, false])
  expect([light({}), { text: 'old' }].map(concernsNode)).toEqual([false, true])

  const untested = (code: string) => ({ code, params: { recipe: 'lid' } })
  const distinct = [light({}), light({ camera: 'side' }), untested('RECIPE_UNPROVEN')]
  const repeated = [{ ...light({}), text: 'another model' }, untested('MODEL_UNVALIDATED')]
  expect(onePerCause([...distinct, ...repeated])).toEqual(distinct)
})

test('a warning about a shared model appears once on each of its products', () => {
  const params = { recipe: 'lid', other_recipes: 'cap,cup' }
  const warning = { code: 'MODEL_CONTRADICTED', params, text: 'model surface' }
  const ofTwoNodes = onePerCause([warning, warning].flatMap(onePerProduct))
  const countOn = (recipe: string) => ofTwoNodes.filter((it) => concerns(it, { recipe })).length
  expect(['lid', 'cap', 'cup', 'can'].map(countOn)).toEqual([1, 1, 1, 0])
})

test('the check of the wording finds each fault', () => {
  const faultsOf = (text: string) =>
    wordingFaults({ code: 'A', text, language: 'zh', isFallback: false })
  expect(faultsOf('请运行 assayd learn')).toEqual(['a shell command'])
  expect(faultsOf('请提高 reject_at')).toEqual(['a recipe key'])
  expect(faultsOf('the part is FAIL')).toEqual(['English on the Chinese page'])
})

test.each(['en', 'zh'] as const)(
  'in %s, a refusal names the setting only for a carrier',
  (language) => {
    const refusal = (params: Params) => sentenceOf({ code: 'PART_DEFECTIVE', params }, language)
    expect(refusal({})).not.toContain('parts.carrier_stations')
    expect(refusal({ may_be_carrier: 'true' })).toContain(refusal({}))
    expect(refusal({ may_be_carrier: 'true' })).toContain('parts.carrier_stations')
  },
)
