import { expect, test } from 'vitest'

// The camera agent's page is plain JavaScript, so no type checker compares its languages.
test("the camera agent's page has the same texts in both languages", async () => {
  const folder = new URL('../../internal/capture/livepage/static', import.meta.url).href
  const { en } = await import(`${folder}/en.js`)
  const { zh } = await import(`${folder}/zh.js`)
  expect(Object.keys(en)).toContain('trigger')
  expect(Object.keys(zh)).toEqual(Object.keys(en))
})
