export const en = {
  checks: {
    colour: {
      title: 'Shade of a colour',
      example: 'The same as on the good part',
      where: 'Drag a box within the coloured area, away from reflections.',
    },
  },
  notVerified: 'This check verifies only the mean colour. A small stain or a wrong pattern passes.',
  curve: 'Tone curve of the camera (gamma)',
  chooseCurve: 'Choose… (sRGB is assumed)',
  curves: {
    srgb: 'sRGB: webcams and video',
    linear: 'Linear: gamma off, or raw Bayer',
    power: 'Another gamma',
  },
  curveHint: 'The wrong curve hides differences. Choose the curve first, and then take the colour.',
  exponent: 'Exponent, such as 2.2',
  taught: (lab: string) => `Taught colour (L, a, b): ${lab}`,
  take: 'Take the colour of this image',
  white: 'Correct the light by a white patch',
  maxDifference: 'Largest difference, ΔE',
  whitePatch: 'White patch',
}
