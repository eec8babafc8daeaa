// Why a frame did not pass: first the codes of Judgement.cause, then those of Judgement.reason.
import type { Params, Sentences } from './sentences.ts'

export const reasons = {
  IMAGE_SIZE: (p: Params) =>
    `The image has ${p.size}, but the product expects ${p.expected}. Set the camera back to that size.`,
  SIZE_NOT_STATED: (p: Params) =>
    `The image has ${p.size}, and the product does not state its image size. Add the size to the product.`,
  TOO_DARK: (p: Params) =>
    `The image is too dark: brightness ${p.value}, limit ${p.limit}. Check the lamp and the exposure.`,
  TOO_BRIGHT: (p: Params) =>
    `The image is too bright: brightness ${p.value}, limit ${p.limit}. Check the lamp and the exposure.`,
  LOW_CONTRAST: (p: Params) =>
    `The image is too flat: contrast ${p.value}, limit ${p.limit}. Check that the part is there and the lens is clear.`,
  NOISY: (p: Params) =>
    `The image is noise: its sharpness is ${p.value}, and the limit is ${p.limit}. Check the camera’s gain and its cable.`,
  BLURRED: (p: Params) =>
    `The image is blurred: sharpness ${p.value}, limit ${p.limit}. Clean the lens, and check the focus.`,
  SHIFTED: (p: Params) =>
    `The part is shifted by ${p.value} px, and the limit is ${p.limit} px. Check the fixture and the trigger.`,
  EDGE_UNSEEN: (p: Params) =>
    `A shift has moved ${p.value} px of the part’s edge out of the image, and ${p.limit} px may leave it. Check the fixture and the trigger, or widen the margin on the editor’s tab Template.`,
  UNKNOWN_VIEW: (p: Params) =>
    `The product has no check for the view “${p.view}”. Correct the camera’s view, or add a check.`,
  NOT_LOCATED:
    'The part was not located. Check that the camera sees one whole part of this product.',
  WRONG_SHAPE: 'The part has a wrong length or shape, or something sticks out from it.',
  REGION_OUTSIDE:
    'The box reaches beyond the image. Move the part into view, or draw the box smaller.',
  TOO_MANY_OBJECTS: (p: Params) =>
    `${p.value} objects were found, and the limit is ${p.limit}, so none was checked. Remove dirt and surplus parts, or raise the limit.`,
  BLANK_IMAGE:
    'The image is black or white all over, so an object could not be seen. Check the lamp and the exposure.',
  CHECK_REFUSED: 'The check could not judge its box. Try this image in the product’s editor.',
  REGION_TOO_SMALL: 'The box is too small. Draw it larger, and along the part.',
  ALL_BLACK: 'The whole image is black. Check the lamp.',
  ALL_WHITE: 'The whole image is white. Shorten the exposure.',
  BACKGROUND_CHANGED:
    'The background differs from the template. Check the light, and whether something covers the background.',
  ONLY_NOISE: 'The image shows only noise. Check the camera, its gain and its cable.',
  OVEREXPOSED:
    'The box or its white patch is overexposed, which changes the colour. Shorten the exposure.',
  NO_COLOUR: 'The image has no colour. Set the camera to a colour format.',
  WHITE_PATCH: 'The white patch is dark or outside the image. Uncover it, or correct its box.',
  EXPIRY_UNKNOWN:
    'The date cannot be verified, because this lot has no expiry. Set the station’s lot together with its expiry.',
  DAY_UNKNOWN:
    'The date cannot be verified, because the day of capture is in doubt. Check the camera’s clock.',
  NOTHING_TO_VERIFY:
    'The image came without the lot or serial that should be printed. Set the station’s lot, or send the serial.',
  UNKNOWN_CHARACTER:
    'The text model does not know a character of the expected text. Correct the lot or serial, or choose another model.',
  FEATURE_OUTSIDE: 'The edge or circle lies outside the box. Draw the box around it.',
  SCALE_MISSING: 'Millimetres need a scale. Calibrate the camera, or measure a master with it.',
  MASTERS_IMPLAUSIBLE:
    'The masters contradict each other or the scale. Check their sizes, and measure them again.',
  MASTER_MISSING:
    'No master was measured with this camera and its present settings. Measure a master again.',
  SENSOR_CHANGED:
    'The camera’s crop or binning has changed since its calibration. Set it back, or calibrate again.',
  OUTSIDE_CALIBRATION:
    'An edge lies outside the calibrated area. Move the part, or calibrate with a dot grid that fills the image.',
  GAUGE_OUTDATED:
    'A dimension was set up with an earlier version, so no part passes. Remove that check, and add it again.',
  // Only results of version 0.4 have the next four causes.
  WRONG_POLARITY: 'The object lay outside its two edges.',
  SEVERAL_EDGES: 'Several edges ran along the feature.',
  NO_CLEAR_EDGE: 'No clear edge was found.',
  RAGGED_EDGE: 'A second, ragged edge ran along the feature.',
  EDGE_TOO_SHORT:
    'Too little of the edge was found for a two-point size. Check the part, or measure more of its edge.',
  NO_WHOLE_PITCH:
    'The box does not show one whole pitch. Check the thread’s pitch, or draw the box longer.',
  DEFECT: 'A defect was found.',
  COUNT: 'There are more defects than the product allows.',
  CONTAINED: 'The part had passed. A containment holds it until you decide.',
  IMAGE_LIMITS: 'The image does not have the expected brightness, sharpness or size.',
  REPEATED_IMAGE:
    'The camera sent the same image twice. Restart the camera. If identical images are expected, accept them in the product’s settings.',
  ALIGNMENT: 'The part was not in its usual position.',
  REFERENCE:
    'The image does not fit the product’s template or model. Check that the right product is selected.',
  IMAGE: 'The image is damaged. Check the camera and its cable.',
  IMAGE_TOO_LARGE:
    'The image is larger than the node accepts. Make the camera’s image smaller, or notify the admin.',
  MODEL_OUTPUT: 'A model or check gave an invalid or incomplete result. Notify an engineer.',
  UNKNOWN_CLASS:
    'The model found a class for which the product has no rule. Add a rule for the class.',
  NO_RECIPE: 'The station had no product. Set one, and inspect the part again.',
  UNKNOWN_RECIPE: 'The station was not set up for this product. Select a product that exists.',
  CHANGEOVER:
    'The station may have had another product when the image was taken. Check its product, and inspect the part again.',
  ARMING:
    'The PLC’s request did not get exactly its own images. Check the trigger, and inspect the part again.',
  MODEL_NOT_READY:
    'The product’s model was not loaded. Inspect the part again, and notify an engineer if this repeats.',
  DEADLINE:
    'The image was not judged in time. If this repeats, check the station’s capacity and the product’s budget.',
  OVERLOADED: 'Images came faster than the node could judge them. Check the station’s capacity.',
  OLD_FILE: (p: Params) =>
    `The image file is dated ${p.at}, so it may not show the part as it is now. Take a new image, or check the camera’s clock. To try old files, use a folder of samples.`,
  EXPIRED: 'The image arrived after results of its age had been deleted. Inspect the part again.',
  POISON: 'The image was sent many times without an answer. Notify an engineer.',
  FRAME_CONFLICT:
    'The camera sent two images under one number. Restart the camera, and inspect the part again.',
  NOT_RECORDED: 'The result could not be recorded in time. Check the node’s disk and its database.',
  SOURCE_GAP: 'No usable image arrived. Check the camera, its trigger and its cable.',
  SHUTDOWN: 'The node stopped before it had judged the image. Inspect the part again.',
  STATION_STOPPED:
    'The station’s challenge had failed or was overdue. Run the challenge parts, and inspect the part again.',
  SETUP: 'The station was in setup mode. Inspect the part again once the station is live.',
  CUT_OFF:
    'The node had lost its database, and may have missed a change. Check its network, and inspect the part again.',
  UNCONFIRMED: 'An engineer must confirm this camera with a known part, on the station’s page.',
  CAMERA_SETTINGS:
    'The camera did not have this product’s exposure or gain yet. Inspect the part again.',
  FINDING: 'This image is good, but an earlier defect or a hold stood against the part.',
  SERIAL_CONFLICT:
    'The serial already belongs to a part of another product. Check the part’s code.',
  SUSPECT: 'The station failed its next challenge. An engineer must hold or free the part.',
  INVALID: 'The camera sent invalid data with the image. Notify an engineer.',
  INTERNAL: 'The inspection could not be completed. Notify an engineer.',
} satisfies Sentences
