import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { texts as editorTexts } from '../src/console/products/editor/i18n/index.ts'
import { allChecks, outlinesOf, toolKinds } from '../src/console/products/editor/toolKinds.ts'

test.each(toolKinds)('each check of $name has words', ({ checks, texts }) => {
  const names = new Set(checks.map(({ name }) => name))
  expect(new Set(Object.keys(texts.en.checks))).toEqual(names)
})

test('the node writes a first recipe for each check', () => {
  const file = readFileSync('../internal/teach/firstrecipe/testdata/cards.json', 'utf8')
  const known = JSON.parse(file) as string[]
  expect(new Set(allChecks.map(({ name }) => name))).toEqual(new Set(known))
})

test('no two checks have one name, and the most common check comes first', () => {
  const names = allChecks.map(({ name }) => name)
  expect(names).toEqual([...new Set(names)])
  expect(names[0]).toBe('surface')
})

test('at most ten cards offer all checks but the second way to find parts', () => {
  const cards = Object.keys(editorTexts.en.cards)
  expect(cards.length).toBeLessThanOrEqual(10)
  expect([...new Set(allChecks.flatMap(({ card }) => card ?? []))]).toEqual(cards)
  expect(allChecks.filter(({ card }) => !card).map(({ name }) => name)).toEqual(['contrast'])
})

test('a circle is offered for a diameter, but not for a level or a code', () => {
  expect(outlinesOf({ gauge: { measure: 'diameter' } })).toContain('circle')
  expect(outlinesOf({ gauge: { measure: 'position' } })).toEqual(['polygon'])
  expect(outlinesOf({ code: {} })).toEqual([])
  expect(outlinesOf(undefined)).toEqual(['circle', 'polygon'])
})
