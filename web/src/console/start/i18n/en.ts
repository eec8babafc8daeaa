// The English texts of New product, and of a product's tab Run.
export const en = {
  title: 'New product',
  titleOf: (name: string) => `New product: ${name}`,
  name: 'Product name',
  nameHint: 'Use a–z, 0–9, _ and -.',
  taken: 'Another product has this name.',
  images: 'Images of good parts',
  andMore: (first: string, n: number) => `${first}, and ${n} more`,
  imagesHint: 'Drop one or more here, or a folder with subfolders such as good and bad.',
  unreadable: (file: string) => `${file} is no readable 8-bit image. Choose another file.`,
  noGoodImage: 'None of these files shows a good part. Choose other files.',
  fromCamera: 'From a camera',
  fromVideo: 'From a video of a belt',
  windows: (n: number) => `Parts from the video of the belt: ${n}`,
  trySample: 'Try the sample',
  incomplete: 'First enter a name and choose an image.',
  back: 'Back',
  tray: 'A tray of parts: draw its grid',
  model: {
    title: 'Your own model',
    hint: 'Upload a detector, classifier or segmentation model as an ONNX file. You then try it on some images.',
    upload: 'Upload a model',
    use: (model: string) => `Use ${model}`,
  },
  camera: {
    title: 'A camera',
    hint: 'A station is the place where a camera inspects parts. At a new station, nothing counts until you go live.',
    line: 'Line',
    station: 'Station',
    create: 'Create station',
    another: 'Another station',
    take: 'Use the latest image',
    takeOf: (camera: string) => `Use the latest image of ${camera}`,
    noImage: 'The station has no stored image yet. Let its camera take one.',
    aim: 'Place a good part. Aim and focus the camera, set its exposure, and then leave it so.',
    inProduction:
      'This station is in production, and its latest stored image may show a bad part. Look at the image before you go on.',
    needsKey: 'A camera on another computer needs a credential file.',
    makeKey: 'Make a credential',
  },
  run: {
    question: 'Where do the images come from?',
    tryFiles: 'First try some image files',
    another: 'Add a folder or a camera',
    anotherCamera: 'Add a camera',
    beltNeedsCamera:
      'This product has a belt, so it needs the camera of its video, which must run freely, without a trigger.',
    folder: 'A folder',
    folderHint:
      'You get an empty folder. Each image that you copy into it is inspected and recorded as one part.',
    useFolder: 'Use a folder',
    useFolderOn: (host: string) => `Use a folder on ${host}`,
    needsAgent:
      'No computer offers a folder yet. Run this command on the computer that has the images:',
    copyInto: (host: string) => `Copy images into this folder on the computer ${host}:`,
    reason: 'Started from the product’s page',
    openStation: 'Open the station',
    tryHere: 'Try it here first',
    goLive: 'Go live',
    goLiveHint:
      'Nothing counts yet. Once you go live, each image counts as a part, and good parts pass.',
    goLiveBeltHint:
      'Nothing counts yet. Once you go live, each part on the belt gets one record, and good parts pass.',
    nothingRejected:
      'Each suspect part will wait for an operator, because none fails automatically yet.',
    changeover:
      'This station is in production with another product. Change over on the station’s page.',
  },
  parts: {
    title: 'Latest parts',
    all: 'All parts',
    result: 'Result',
    noImage: 'No image of this part is stored.',
    notCounted: 'This is only a trial, and does not count as a part.',
  },
  reject: {
    waits:
      'A part like this waits for an operator. If it is clearly bad, such parts can fail at once.',
    action: 'Fail parts like this',
    explanation: (score: string, review: string) =>
      `The more a part differs from the good ones, the higher its score. This one scores ${score}, and an operator decides from ${review} on.`,
    threshold: 'Fail from this score',
    thresholdHint:
      'One bad part is little evidence. Once operators have confirmed five, the tab Images proposes a better threshold.',
    reason: (score: string) => `A bad part scored ${score}`,
    release: 'Save and release',
  },
  sample: {
    title: 'Try the sample',
    good: 'Try a good part',
    bad: 'Try a bad part',
    hint: 'These pump covers are drawings, and never appear in production figures.',
    ownProduct: 'Set up your own product',
  },
}
