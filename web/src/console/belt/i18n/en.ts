import { count } from '../../../i18n/helpers.ts'

export const en = {
  title: (n: number, step: string) => `Step ${n} of 4: ${step}`,
  steps: [
    {
      title: 'Choose a video of the belt',
      hint: 'Each part that passes the camera will get one record, without a trigger. Such a station counts and reviews parts, but drives no ejector.',
    },
    {
      title: 'Mark the parts',
      hint: 'Give every part a box in two images of the video, including the parts that the border cuts.',
    },
    {
      title: 'Check the count',
      hint: 'Each part should keep one box, which turns from yellow to blue when the part is counted.',
    },
    {
      title: 'Say which parts are good',
      hint: 'Each image is about the part in its middle. Click a part once if it is bad, and twice to leave it out.',
    },
  ],
  back: 'Back',
  backTo: ['Choose another video', 'Back to the marks', 'Back to the count'],

  video: 'Video of the belt',
  videoHint: 'Drop a video in which 20 or more good parts pass the camera.',
  choose: 'Choose a video',
  reading: 'Reading the video',
  fromCamera: 'Record with a camera',
  anotherStation: 'Another station',
  record: (seconds: number, camera: string) => `Record ${seconds} s with ${camera}`,
  recordHint: 'Let the camera run freely, without a trigger, and start the belt with good parts.',
  recording: 'Recording',

  shortened: (images: number) => `Only the first ${images} images of the video are used.`,
  drawArea: 'Choose the area',
  areaHint: 'Drag a box around the stretch of the belt on which the parts are clearly seen.',
  markHint: 'Drag a box around the first part. After that, one click on a part is enough.',
  frames: 'Marked images',
  frame: (n: number, boxes: number) => `Image ${n}: ${count(boxes, 'part')}`,
  addFrame: 'Add an image',
  second: (at: string) => `Second ${at} of the video`,
  isFixed: 'To choose another moment, remove the boxes.',
  removeLatest: 'Remove the last box',
  removeSelected: 'Remove this box',
  removeAll: 'Remove all',
  nextFrame: 'Next image',
  follow: 'Follow the parts',
  following: 'Learning the parts, and following them through the video',

  play: 'Play',
  pause: 'Pause',
  count: (n: number) => `Count: ${n}`,
  recorded: (n: number) => `The whole video gives records for ${count(n, 'part')}.`,
  settings: {
    direction: 'The parts move',
    line: 'Counting line, px',
    width: 'Window width, px',
    height: 'Window height, px',
    maxSpeed: 'Highest speed, px per second',
  },
  directions: { right: 'to the right', left: 'to the left', down: 'down', up: 'up' },
  speedHint: (speed: number) => `In the video, the parts move at about ${speed} px per second.`,
  apply: 'Try these settings',
  seeParts: 'See the parts',
  cutting: 'Cutting out the parts',

  windows: 'Parts of the video',
  labels: { good: 'good', bad: 'bad', unused: 'left out' },
  labelled: (good: number, bad: number) => `${good} good, ${bad} bad`,
  confirm: (n: number) => `Confirm ${count(n, 'good part')}`,
  storing: 'Saving the belt',
}
