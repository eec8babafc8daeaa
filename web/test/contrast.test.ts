import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

/** Relative luminance, as WCAG defines it. */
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
])('the outlines of selected and missed defects are visible on %s', (_, background) => {
  const style = readFileSync(new URL('../src/style.css', import.meta.url), 'utf8')
  const stroke = (selector: string) =>
    new RegExp(`\\.overlay \\.${selector} \\{\\s+stroke: (#\\w{6})`).exec(style)![1]
  // Each outline lies on a halo. If the background hides one of the two, the other must stand out.
  for (const selector of ['box\\.selected', 'box\\.missed']) {
    expect(
      Math.max(
        contrast(stroke(selector), background),
        contrast(stroke('halo\\.selected'), background),
      ),
    ).toBeGreaterThan(4.5)
  }
})
