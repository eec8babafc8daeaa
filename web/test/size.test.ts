import { readdirSync, readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'

test('the page is 300 kB at most, as it is sent', () => {
  const files = readdirSync('dist', { recursive: true, withFileTypes: true }).filter((f) =>
    f.isFile(),
  )
  const sent = files.map((f) => gzipSync(readFileSync(`${f.parentPath}/${f.name}`)).length)
  expect(sent.length).toBeGreaterThan(2)
  expect(sent.reduce((a, b) => a + b)).toBeLessThan(300_000)
})
