// A raw text of the browser, of a proxy or of Go never reaches a person. See "Texts" in README.md.
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { describeAnswer, messageOf } from '../src/api/errors.ts'
import { RefusedError } from '../src/api/http.ts'

const filesWith = (pattern: RegExp) =>
  readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file) && pattern.test(readFileSync(`src/${file}`, 'utf8')))
    .toSorted()

test('one function sends every request', () => {
  expect(filesWith(/\bfetch\(|XMLHttpRequest/)).toEqual(['api/http.ts'])
})

test('a caught error is shown through messageOf', () => {
  // The others read only the message of a RefusedError, or one that has passed through messageOf.
  expect(
    filesWith(/\b(error|failure|reason|cause)( as Error\))?\.message\b|message \}: Error\b/),
  ).toEqual([
    'api/errors.ts',
    'auth/useIdentity.ts',
    'console/cameras/usePreview.ts',
    'console/products/UnfinishedNotes.tsx',
    'details/Repairs.tsx',
    'state/effects.ts',
    'state/feed.ts',
    'state/outbox.ts',
    'state/selection.ts',
  ])
})

test.each([
  [new Error('Choose an image.'), 'Choose an image.'],
  [new RefusedError('the name is empty', 400), 'the name is empty'],
  [new TypeError('x is undefined'), 'The page has a fault.'],
  [new DOMException('signal timed out', 'TimeoutError'), 'The node took too long.'],
  [new DOMException('could not be decoded', 'InvalidStateError'), 'cannot read this file'],
  [undefined, 'The page has a fault.'],
])('%s is shown as “%s”', (error, shown) => {
  vi.spyOn(console, 'warn').mockReturnValue()
  expect(messageOf(error)).toContain(shown)
})

test.each([
  [400, { code: 3, message: 'invalid: the name is empty' }, /^the name is empty$/],
  [412, { code: 10, message: 'store: stale: read it again' }, /^read it again$/],
  [400, { code: 3, message: 'lot "a: invalid: b" is too long' }, /"a: invalid: b"/],
  [412, { code: 10, message: 'stale' }, /^Somebody has changed/],
  [413, {}, /^This is too large/],
  [502, { message: 'upstream connect error' }, /^The node or its database does not answer/],
  [418, {}, /^The node has a fault/],
])('status %d with %o', (status, body, shown) => {
  expect(describeAnswer(status, body)).toMatch(shown)
})
