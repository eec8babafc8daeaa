export const en = {
  checks: {
    area: {
      title: 'Area of a colour',
      example: 'A cap, a label, glue or grease',
      where:
        'Drag a box around the place where the colour must be. You will then click the colour.',
    },
  },
  notVerified: 'This check does not verify the shape of the area, or its place within the box.',
  min: 'Lower limit, %',
  max: 'Upper limit, %',
  pick: 'Pick the colour',
  picking: 'The highlighted pixels count. To choose another colour, click it within the box.',
  chosen: 'The highlighted pixels count.',
  colourAt: ([hue, saturation, brightness]: number[]) =>
    `Hue ${hue}°\nSaturation ${saturation} %\nBrightness ${brightness}`,
  onlyRing: 'Only within a ring',
  ring: 'Inner radius, as a share of the outer',
  ranges: {
    hue: ['Hue from, °', 'Hue to, °'],
    saturation: ['Saturation from, %', 'Saturation to, %'],
    brightness: ['Brightness from', 'Brightness to'],
    median_brightness: ['Median brightness from', 'Median brightness to'],
  },
}
