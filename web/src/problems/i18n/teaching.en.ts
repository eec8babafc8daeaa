// Why teaching left an object out, and what is wrong with a belt that was taught.
import type { Params, Sentences } from './sentences.ts'

export const teaching = {
  TEACH_OBJECT_AT_BORDER: 'The object is cut off by the border.',
  TEACH_OBJECT_TOUCHES: 'The object touches another one, or is much larger than the others.',
  TEACH_OBJECT_UNMARKED: 'An object of a bad image is taught only if it is marked.',
  BELT_NO_VIDEO:
    'This file is no video that Assay can read. Copy it again, or convert it to MP4 with H.264.',
  BELT_NO_DECODER:
    'The node cannot read videos. Ask an admin to install the package `assay-video` on it.',
  BELT_VIDEO_GONE:
    'The node no longer has the video, because it keeps one only for an hour, and not across a restart. Choose the video again.',
  BELT_NO_RECORDING: 'The camera has sent no video. Let it run freely, without a trigger.',
  BELT_NO_WHOLE_PART:
    'No marked part lies wholly within the area. Mark an image that shows some whole parts.',
  BELT_NO_PARTS:
    'No part has passed the line. Check the direction, and mark every part in two images.',
  BELT_CUT_PARTS: (p: Params) =>
    `The border cuts ${p.count} of ${p.parts} parts, so a person would have to check them. Widen the area or the window.`,
  BELT_LOST_PARTS: (p: Params) =>
    `Parts that were lost before they could be judged: ${p.count}. Mark a further image that shows such a part.`,
  BELT_UNOBSERVED: (p: Params) =>
    `Parts could pass unseen, first at second ${p.seconds}. Raise the highest speed or the camera’s image rate, or mark a further image.`,
  GATE_BELT_LOSES_PARTS: (p: Params) =>
    `Its belt would record only ${p.recorded} of the ${p.parts} parts in the clip from which it was taught, so parts would pass without a record. Check the belt’s area, direction, line, speed and image limits.`,
} satisfies Sentences
