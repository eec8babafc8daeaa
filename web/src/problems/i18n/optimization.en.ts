// Why a model cannot be optimised, why a candidate was dropped, and what else to know.
import type { Params, Sentences } from './sentences.ts'

export const optimization = {
  OPTIMIZE_NO_OPENVINO:
    'The faster graphs need OpenVINO. Run `assayd runtime install openvino` on this computer, and restart Assay.',
  OPTIMIZE_TAUGHT: 'A taught model has its fastest graph already.',
  OPTIMIZE_NO_RECIPE: 'No product uses this model. Make the product first.',
  OPTIMIZE_BELT: (p: Params) =>
    `${p.recipe} follows its belt with this model. No stored image can show that a faster graph would still find every part there.`,
  OPTIMIZE_BUSY: (p: Params) => `${p.model} is being made faster. Wait until that has ended.`,
  OPTIMIZE_CANCELLED: 'Somebody has stopped the comparison.',
  OPTIMIZE_FAILED: 'The comparison could not be completed.',
  OPTIMIZE_TOO_FEW_IMAGES: (p: Params) =>
    `The comparison needs at least ${p.min_bad} bad images that the model stops, and ${p.min_good} good images that it passes. ${p.recipe} has ${p.bad} and ${p.good}.`,
  OPTIMIZE_NO_BFLOAT16: 'This processor has no bfloat16.',
  OPTIMIZE_NO_CONVOLUTION: 'The network has no layers that int8 would make faster.',
  OPTIMIZE_CANNOT_RUN: 'This graph cannot be built or run.',
  OPTIMIZE_CLASS_MISSING: (p: Params) =>
    `No image of ${p.recipe} shows these classes: ${p.classes}. An int8 graph may miss what it has not seen, so add at least two images of each.`,
  OPTIMIZE_CLASS_UNCALIBRATED: (p: Params) =>
    `No image is left for calibrating these classes: ${p.classes}. Add bad images, so that there are over ${p.min_bad}, and at least two of each class.`,
  OPTIMIZE_LOSES_DEFECTS: (p: Params) =>
    `It misses defects of ${p.recipe}, ${p.count} in all. One is in ${p.image}.`,
  OPTIMIZE_STOPS_GOOD: (p: Params) =>
    `It newly stops ${p.count} of the ${p.total} good images of ${p.recipe}. The limit is ${p.percent} %.`,
  OPTIMIZE_BAND_TOO_WIDE: (p: Params) =>
    `It changes a score of ${p.image} by ${p.change}. That needs a second look within ${p.band} of each threshold, which is too wide for a model that shows no score below ${p.floor}.`,
  OPTIMIZE_NOT_FASTER: (p: Params) =>
    `It is no faster than the present model, with a second look at ${p.percent} % of the images.`,
  OPTIMIZE_HAS_VARIANT: (p: Params) =>
    `Version ${p.version} already has its faster graph in ${p.precision}, which covers all of the model’s products.`,
  OPTIMIZE_FLOAT_MISTAKES: (p: Params) =>
    `The present model is wrong on ${p.bad} bad and ${p.good} good images of ${p.recipe}, so those do not count.`,
  OPTIMIZE_NOT_JUDGED: (p: Params) =>
    `${p.recipe} cannot judge ${p.count} of the images, so those do not count.`,
  OPTIMIZE_BORROWS_IMAGES: (p: Params) =>
    `${p.recipe} has too few images of its own, so those of the model’s other products were added.`,
  OPTIMIZE_PINNED: (p: Params) =>
    `${p.recipe} names version ${p.version} of the model, and keeps it until you edit the product.`,
  OPTIMIZE_EARLIER_VARIANT: (p: Params) =>
    `Version ${p.version} has an earlier graph in ${p.precision}, which may have the same fault. Release a version without it.`,
} satisfies Sentences
