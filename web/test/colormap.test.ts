import { expect, test } from 'vitest'
import { applyColormap } from '../src/viewer/colormap.ts'

test('heat differs from white and from black, and zero heat is transparent', () => {
  for (const grey of [0, 180, 220, 255]) {
    const pixel = Uint8ClampedArray.of(grey, grey, grey, 255)
    applyColormap(pixel)
    expect(pixel[3]).toBe(grey && 255)
    expect(Math.max(...pixel.slice(0, 3)) - Math.min(...pixel.slice(0, 3))).toBeGreaterThan(180)
  }
})
