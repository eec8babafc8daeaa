export const en = {
  checks: {
    count: {
      title: 'Count by contrast',
      example: 'Equal parts on a plain background',
      where: 'Drag a box around the objects, with some background on every side.',
    },
    contrast: {
      title: 'Find parts by contrast',
      example: 'Loose parts on a plain background',
      where:
        'Drag a box around the area in which the parts lie, with nothing but their background.',
    },
  },
  tryExamples: 'For parts that differ or touch, choose “Count by example”.',
  notFound: 'An object that is not found is not inspected. See that each part has its own outline.',
  fragments: 'Anything smaller fails as a fragment, unless it is dust.',
  pack: {
    offer: 'For a blister: locate the pack, and repeat one pocket',
    title: 'The pockets of a pack',
    where:
      'Drag a box around the top left pocket. The pack is now located in each image, so the pockets follow it.',
    method: 'How each pocket is checked',
    methodHint:
      'Teaching copes with shining foil. Counting needs no teaching, but the object must stand out from its pocket.',
    taught: 'Teach it from good packs',
    counted: 'Count the objects in it',
  },
  notVerified: 'This check does not verify the objects’ positions, cracks, spots or small chips.',
  min: 'Fewest objects',
  max: 'Most objects',
  diameter: 'Diameter if round, px',
  minArea: 'Smallest object, px²',
  maxArea: 'Largest object, px²',
  threshold: 'Grey threshold',
  fillHoles: 'Holes count towards the area, as for washers',
  tone: 'Grey level of the objects',
  otherTone: 'Grey level around them',
  shapeLimits: {
    aspect_ratio: ['Length ÷ width, from', 'Length ÷ width, to'],
    circularity: ['Circularity, from', 'Circularity, to'],
    hole_share: ['Share of holes, from', 'Share of holes, to'],
  },
  enclosed: 'Count only what the part encloses, such as holes',
  shadingCorrection: 'Correct uneven light',
  maxRailArea: 'Ignore rails up to, px²',
  anyShape: 'Accept any shape',
  anyColour: 'Accept any colour',
  anyShade: 'Of any shade',
  darkest: 'Darkest grey level',
  brightest: 'Brightest grey level',
  greyHint: (dust: number) =>
    `Only objects within the grey levels are counted. Anything below ${dust} px², a fifth of the smallest object, is dust.`,
  noGrey:
    'Without the objects’ grey levels, an empty pocket can be counted as an object. “Propose again” takes them from the template.',
  automatic: 'automatic',
  minContrast: 'Difference from the background',
  maxDust: 'Largest dust, px²',
}
