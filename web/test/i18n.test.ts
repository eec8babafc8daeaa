import { expect, test } from 'vitest'
import { formatAge, formatDuration, formatFixed, pickLabel, textsFor } from '../src/i18n/index.ts'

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

test('a number that rounds to zero has no sign', () => {
  expect([-0.04, -0.06, 12].map((it) => formatFixed(it, 1))).toEqual(['0.0', '-0.1', '12.0'])
})
