// Why the locator refused a frame. The codes are those of inspection/guard.go.
import type { Sentences } from './sentences.ts'

export const guards = {
  LOCATE_ABSENT:
    'No part of this product was found. Check that the part is there, whole and lit, and check the trigger.',
  LOCATE_FAINT:
    'The part has much less contrast than in the template. Check the lamp and the exposure.',
  LOCATE_FLIPPED:
    'The part lies on its wrong side, or is a mirror image of the product. Turn it over, and check the feeder.',
  LOCATE_TURNED:
    'The part is turned further than the product allows. Check the part and the guides. To allow any angle, set the largest angle to 180°.',
  LOCATE_SHIFTED:
    'The part is shifted further than the product allows. Check the fixture and the trigger, or raise the largest shift.',
  LOCATE_OUTSIDE_WINDOW:
    'A part was found only outside the search window. Check the trigger, or widen the window.',
  LOCATE_CUT_OFF: 'The part lies partly outside the image. Check the trigger and the guides.',
  LOCATE_AREA_OUTSIDE:
    'The inspected area reaches beyond the image. Move the part towards the middle, or draw the part’s outline in the editor.',
  LOCATE_TWO_PARTS:
    'The image shows two parts. Separate the parts, or narrow the search window to one of them.',
  LOCATE_AMBIGUOUS:
    'The part fits the template in two poses. If the part is good, draw a locator pattern on a feature that tells them apart, or set the symmetry.',
  LOCATE_SCALE:
    'The part is larger or smaller than in the template. Check that it is the right part, and that the camera has not moved.',
  LOCATE_FURTHER_OBJECT:
    'Another object lies beside the part. Remove it. If it belongs to the machine, add it to the product’s fixtures.',
  SHAPE_TOO_LONG:
    'The part is too long. Check its ends. If the machine touches one, add that place to the product’s fixtures.',
  SHAPE_TOO_SHORT:
    'The part is too short. Check its ends. If the machine hides one, add that place to the product’s fixtures.',
  SHAPE_AREA:
    'The part’s area is too large or too small. Check that it is one whole part. If it is good, widen the limits of the area.',
  SHAPE_LENGTH:
    'The part is too long or too short. Check that it is one whole part. If it is good, widen the limits of the length.',
  SHAPE_ENDS_ALIKE:
    'The two ends of the part cannot be told apart. Check both ends. If the part is good, set the symmetry to 2 poses.',
  SHAPE_PROTRUSION:
    'Something sticks out from the part. Check its outline. If the machine touches it, add that place to the product’s fixtures.',
} satisfies Sentences
