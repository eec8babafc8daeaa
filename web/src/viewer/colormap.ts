// The colours of a heatmap. Each is saturated and of middle brightness, so that it differs from white and from black.
const stops = [
  [40, 90, 255],
  [40, 90, 255],
  [170, 30, 235],
  [255, 30, 70],
  [255, 150, 0],
]

/** Turns grey RGBA pixels into colours in place. The lowest scores stay clear. */
export function colourise(pixels: Uint8ClampedArray): void {
  for (let i = 0; i < pixels.length; i += 4) {
    const heat = pixels[i] / 255,
      at = heat * (stops.length - 1),
      low = Math.min(Math.floor(at), stops.length - 2)
    for (let c = 0; c < 3; c++)
      pixels[i + c] = stops[low][c] + (stops[low + 1][c] - stops[low][c]) * (at - low)
    pixels[i + 3] = (255 * (heat - 0.2)) / 0.5
  }
}
