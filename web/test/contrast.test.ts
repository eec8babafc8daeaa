import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

/** Relative luminance, as WCAG has it. */
function luminance(colour: string): number {
  const [r, g, b] = [1, 3, 5]
    .map((at) => parseInt(colour.slice(at, at + 2), 16) / 255)
    .map((v) => (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4))
  return 0.2126 * r + 0.7152 * g + 0.0722 * b
}
const contrast = (a: string, b: string) => {
  const [dark, light] = [luminance(a), luminance(b)].sort((x, y) => x - y)
  return (light + 0.05) / (dark + 0.05)
}

test.each([
  ['black', '#000000'],
  ['white', '#ffffff'],
  ['copper', '#b87333'],
])('the marks of chosen and drawn defects are seen on %s', (_, ground) => {
  const style = readFileSync(new URL('../src/style.css', import.meta.url), 'utf8')
  const stroke = (mark: string) =>
    new RegExp(`\\.marks \\.${mark} \\{ stroke: (#\\w{6})`).exec(style)![1]
  // Each is a line on a wider one: where the ground hides one of them, the other must stand out.
  for (const mark of ['box\\.chosen', 'box\\.missed'])
    expect(
      Math.max(contrast(stroke(mark), ground), contrast(stroke('under\\.chosen'), ground)),
    ).toBeGreaterThan(4.5)
})
