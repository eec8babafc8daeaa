// The colours of a heatmap. Each is saturated and of middle brightness, so that it differs from white and from black.
const stops = [
  [40, 90, 255],
  [40, 90, 255],
  [170, 30, 235],
  [255, 30, 70],
  [255, 150, 0],
]

/** Heat up to this value is transparent. The opacity then rises linearly over the ramp. */
const transparentUpTo = 0.2
const opacityRamp = 0.5

/** Turns gray RGBA pixels into colours in place, by linear interpolation between the stops. */
export function applyColormap(pixels: Uint8ClampedArray): void {
  for (let i = 0; i < pixels.length; i += 4) {
    const heat = pixels[i] / 255
    const position = heat * (stops.length - 1)
    const index = Math.min(Math.floor(position), stops.length - 2)
    const from = stops[index]
    const to = stops[index + 1]
    for (let channel = 0; channel < 3; channel++) {
      pixels[i + channel] = from[channel] + (to[channel] - from[channel]) * (position - index)
    }
    pixels[i + 3] = (255 * (heat - transparentUpTo)) / opacityRamp
  }
}
