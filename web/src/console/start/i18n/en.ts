// The English texts of the first start.
export const en = {
  title: 'Get started',
  summary: 'From a camera to the first inspected part. You can leave, and come back later.',
  forEngineers:
    'An engineer with access to all lines can set up a station and teach a product here.',
  account: 'Log in',
  loggedIn: (name: string) => `Logged in as ${name}`,
  steps: { images: 'Get images', teach: 'Teach', try: 'Try it', live: 'Go live' },
  done: 'Done:',
  next: 'Continue',
  skip: 'Continue without a threshold',

  camera: 'Add a camera',
  cameraHint: 'Name the place where it inspects parts. Nothing counts until you go live.',
  line: 'Line',
  station: 'Station',
  createStation: 'Create station',
  files: 'Use image files',
  filesHint:
    'You need JPEG or PNG images of 20 different good parts, taken with the camera and the light of the line.',
  useFiles: 'Teach from files',
  sample: 'No images yet?',
  sampleHint:
    'The node draws pump covers for you to teach and try. They never appear in production figures.',
  trySample: 'Try the sample',
  ownModel: 'To use a model of your own, or a product from another plant, open Products.',
  aim: 'Aim and focus the camera, and set its exposure. Then leave it so: the product is taught from this view.',
  inProduction: 'This station is in production: each of its frames counts as a part.',
  needsKey: 'This node requires a login, so the camera agent needs a credential file.',
  makeKey: 'Make a credential',

  taught: (name: string) => `“${name}” is taught.`,
  teachFirst: 'Teach a product first.',

  tryProduct: (name: string) => `Try “${name}”`,
  tryHint: 'Try parts that it was not taught from: some good ones, then a bad one.',
  tryGood: 'Try a good part',
  tryBad: 'Try a bad part',
  tryFrame: 'Try the camera’s latest frame',
  noFrame: 'The station has no stored frame. Let the camera take one.',
  threshold: 'Reject threshold',
  noThreshold: (review: string) =>
    `Nothing is rejected yet. A part that scores ${review} or more waits for an operator.`,
  hasThreshold: (review: string, reject: string) =>
    `A part that scores ${reject} or more is rejected. From ${review} up to that, an operator decides.`,
  tryBadPart: 'To set a threshold, try a bad part.',
  thresholdCaution:
    'One bad part is little evidence. Once operators have confirmed five, the product’s page proposes a better threshold.',
  thresholdsElsewhere: 'This recipe’s thresholds are set on the product’s page.',
  isItBad: (score: string) =>
    `This part scores ${score}. If it is bad, set the threshold below that.`,
  rejectAt: 'Reject at',
  release: 'Release this threshold',

  cameras: 'Cameras',
  recipe: 'Recipe',
  none: 'None',
  liveReason: 'set up with the guide',
  liveHint: 'From then on each frame counts as a part, and good parts pass.',
  nothingRejected: 'Without a reject threshold, each suspect part waits for an operator.',
  sampleDone: 'The sample is only for trying. With your own parts, the steps are the same.',
  ownProduct: 'Set up your own product',
  needsStation: 'The recipe is ready. To inspect parts, it needs a station with a camera.',
  changeover: 'This station is in production with another product. Change over on its own page.',
  isLive: (station: string, product: string) => `${station} is live, and inspects “${product}”.`,
  latest: 'Latest parts',
  noPart: 'No part has arrived yet.',
  whatNext: 'What comes next',
  whatNextHint:
    'Operators decide the suspect parts under Review. The model can then learn from their decisions.',
  openReview: 'Review parts',
  openLine: 'See the yield',
  openStation: 'Open the station',
  openProduct: 'Open the product',
}
