import { expect, test } from 'vitest'
import { countLightChanges, withoutLightingNote } from '../src/details/lighting.ts'
import type { Result } from '../src/wire.gen.ts'

const frames = (count: number, lightingNote: string, view = 'top') =>
  Array.from(
    { length: count },
    () => ({ frame: { view }, judgements: [{ lightingNote }] }) as Result,
  )

const note = 'lighting differs: 15 % darker than the training images'
const [dark] = frames(1, note)

test('the light differs only if it does in most of the last 20 frames of a view', () => {
  expect(countLightChanges(dark, [])).toBe(0)
  expect(
    countLightChanges(dark, [...frames(9, note), ...frames(10, ''), ...frames(30, note)]),
  ).toBe(0)
  expect(countLightChanges(dark, [...frames(10, note), ...frames(30, '')])).toBe(11)
  expect(countLightChanges(dark, [...frames(20, '', 'side'), ...frames(30, note)])).toBe(20)
})

test('the details of one part leave the light out', () => {
  const details = [note, `2 open; ${note}`]
  const shown = details.map((detail) => withoutLightingNote({ detail, lightingNote: note }))
  expect(shown).toEqual(['', '2 open'])
})
