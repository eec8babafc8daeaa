import { byValue, count } from '../../../../../i18n/helpers.ts'

export const en = {
  open: 'Set limits',
  needsImages: (least: number, n: number) =>
    `This needs at least ${least} good images, and the product has ${n}. Drop images on the filmstrip, and label them as good.`,
  choosing: 'Trying other settings on the labelled images…',
  measuring: 'Measuring the good images…',
  trying: 'Trying the new limits on all labelled images…',
  basis: (n: number) => `These limits come from ${count(n, 'good image')}.`,
  kept: 'Settings and limits that you chose, expected counts, texts and sizes in millimetres stay as they are.',
  numbers: 'The new settings and limits',
  move: {
    question: (check: string) => `Should the check ${check} measure another edge?`,
    why: 'The counts above are those of the new edge. Use it only if it is the edge that you mean, because a wrong edge can stop these images by chance.',
    picture: 'A good image with the present edge and the new edge',
    accept: 'Use the new edge',
    decline: 'Keep the present edge',
  },
  otherSettings: (check: string) => `The images chose other settings for ${check}.`,
  gains: {
    escapes: (from: number, to: number) => `Bad images that pass: ${from} → ${to}.`,
    unmeasuredGood: (from: number, to: number) =>
      `Good images in which it finds nothing: ${from} → ${to}.`,
    stoppedGood: (from: number, to: number) => `Good images that it stops: ${from} → ${to}.`,
    stoppedBad: (from: number, to: number) => `Bad images that it stops: ${from} → ${to}.`,
  },
  findsNothing: (check: string, n: number, all: number) =>
    `The check ${check} finds nothing in ${n} of ${all} good images.`,
  remedies: byValue({
    gauge:
      'Open a stopped image below. If the edge lies outside the box, move or enlarge the box. If it lies inside, too few calipers agree on it, for example because of foam or a reflection, so move the box to a clearer part of the edge, or choose another edge. Then set the limits again.',
    colour_area:
      'Open a stopped image below. Move the box onto the colour, or click the colour again. Then set the limits again.',
  }),
  remedy:
    'Open a stopped image below. Move or enlarge the box until it contains what the check looks for in every image. Then set the limits again.',
  sameImages: (n: number) =>
    `${n} of these images chose the settings and limits, so expect more mistakes on new parts.`,
  tooFew: (checks: string, least: number) =>
    `Some limits of ${checks} stay as they are, because fewer than ${least} good images were measured and included. Add or include more images.`,
  conflicts: (checks: string) =>
    `Some limits of ${checks} stay as they are, because the good images contradict a limit that you typed, or differ too much. ` +
    'Check those limits and the labels.',
  leftOut: 'Left out until you include them',
  include: 'Include',
  cleared: 'This image is good only because an operator cleared its call.',
  outlier: (value: string, number: number, low: number, high: number) =>
    `${value} is ${number}, but the other images have ${low} to ${high}.`,
  imageLimits: 'the image limits',
  readings: byValue({
    image_mean: 'Brightness of the image',
    grey: 'Grey level',
    grey_inside: 'Grey level inside',
    grey_outside: 'Grey level outside',
    edge_deviation: 'Edge deviation',
    aspect_ratio: 'Length ÷ width',
    circularity: 'Circularity',
    hole_share: 'Share of holes',
  }),
  escapes: (n: number, all: number) => `Bad images that would pass: ${n} of ${all}`,
  stopped: (n: number, all: number) => `Good images that would be stopped: ${n} of ${all}`,
  notTried: (n: number) => `Images that could not be tried: ${n}`,
  noBadImages:
    'No image is labelled as bad, so nothing shows whether these limits stop a bad part.',
  everyCamera: (checks: string) =>
    `The settings of ${checks} come from files or from several cameras, so a camera that begins to use them will need a known part.`,
  apply: 'Use these limits',
  good: 'Good',
  bad: 'Bad',
  noValue: 'No value',
  showRest: (n: number) => `Show the values of ${count(n, 'more image')}`,
}
