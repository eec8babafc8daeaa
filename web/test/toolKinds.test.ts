import { expect, test } from 'vitest'
import { cardsIn, toolKinds } from '../src/console/products/editor/toolKinds.ts'

test.each(toolKinds)('each card of $name has words and a preset', ({ cards, texts, presets }) => {
  const names = new Set(cards.map(({ name }) => name))
  expect(new Set(Object.keys(texts.en.cards))).toEqual(names)
  expect(new Set(presets.map(({ name, card }) => card ?? name))).toEqual(names)
})

test('no two cards have one name, and the most common check comes first', () => {
  const names = cardsIn('en').map(({ name }) => name)
  expect(names).toEqual([...new Set(names)])
  expect(names[0]).toBe('surface')
})
