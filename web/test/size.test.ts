import { readdirSync, readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'

const index = readFileSync('dist/index.html', 'utf8')
const assets = readdirSync('dist/assets')
const sentBytes = (names: string[]) =>
  names.reduce((sum, name) => sum + gzipSync(readFileSync(`dist/assets/${name}`)).length, 0)

test("the operator's page is 328 kB at most, as it is sent", () => {
  const first = assets.filter((name) => index.includes(name))
  expect(first.length).toBeGreaterThan(2)
  expect(sentBytes(first)).toBeLessThan(328_000)
})

test('the console adds 490 kB at most', () => {
  expect(sentBytes(assets.filter((name) => !index.includes(name)))).toBeLessThan(490_000)
})

test('nothing outside the console imports its code, except on demand', () => {
  const importers = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file) && !file.startsWith('console'))
    .filter((file) => /(from|import) '[./]*\/console\//.test(readFileSync(`src/${file}`, 'utf8')))
  expect(importers).toEqual([])
})
