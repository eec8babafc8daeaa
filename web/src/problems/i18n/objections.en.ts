// Why the gate blocks a draft. The sentences stand below a heading that names the draft.
import { count } from '../../i18n/helpers.ts'
import type { Params, Sentences } from './sentences.ts'

/** Names the check and the class of a threshold, unless the threshold applies to all that the product finds. */
const ofClass = (p: Params) => (p.class === '*' ? '' : ` (${p.class.replace('/*', '')})`)

const backgrounds: Params = {
  visible: 'the background visible',
  masked: 'everything outside the part’s outline hidden',
  painted: 'the background hidden',
}

export const objections = {
  GATE_NO_REPORT: 'The release rule needs a replay of this draft on the product’s images.',
  GATE_NEEDS_PERSON: 'The product has a release rule, so a person must release this draft.',
  GATE_ESCAPES: (p: Params) =>
    `It does not find ${count(p.count, 'defective image')} in “${p.test_set}”. The release rule allows fewer.`,
  GATE_FALSE_CALLS: (p: Params) =>
    `It wrongly flags ${count(p.count, 'good image')} in “${p.test_set}”. The release rule allows fewer.`,
  GATE_NO_DEFECTS: 'The release rule needs a defective image. Add one under Images.',
  GATE_NO_GOOD_IMAGES:
    'The release rule needs good images that the model was not taught from. Add some under Images.',
  GATE_NOT_JUDGED: (p: Params) =>
    `The replay could not judge ${count(p.count, 'image')} in “${p.test_set}”. Run it again.`,
  GATE_REPLAY_FAILED: 'A replay that the gate needs has failed. Run it again.',
  GATE_VARIANT_UNTRIED: (p: Params) =>
    `No running node can run the model’s graph ${p.variant}, so it cannot be tested on the confirmed defects. Start a node with OpenVINO that can run it.`,
  GATE_VARIANT_UNUSED: (p: Params) =>
    `The model’s graph ${p.variant} was not tested, because the nodes do not accept it and will not use it.`,
  GATE_PASSES_DEFECTS: (p: Params) =>
    p.compared === 'false'
      ? `It would pass ${count(p.count, 'image')} with the label Bad. Correct the checks, or the labels.`
      : `It would miss ${count(p.count, 'bad image')} that the active version finds.`,
  GATE_CALLS_ELSEWHERE: (p: Params) =>
    `In ${count(p.count, 'image')} it misses the confirmed defect, although it flags another.`,
  GATE_OTHER_REASON: (p: Params) =>
    `The new version still stops ${count(p.count, 'bad image')}, but for another fault than before. Nobody has marked which fault is the real one.`,
  GATE_REFUSES_IMAGES: (p: Params) =>
    `It refuses ${count(p.count, 'image')} with a confirmed defect, for example because of the size.`,
  GATE_CHANGES_CLASSES: (p: Params) =>
    `It gives a wrong class to ${count(p.count, 'image')} that the active version sorts correctly: ${p.images}`,
  GATE_LABELS_CHANGED: (p: Params) =>
    `Its model has learned ${count(p.count, 'image')} whose label was since withdrawn or contradicted. Teach the product again.`,
  GATE_FORGETS_DEFECTS: (p: Params) =>
    `Its model lacks ${count(p.count, 'bad image')} that the active version has learned. Nobody has withdrawn them, so they may have been lost in a restore. Decide these parts again or add their images, and teach again: ${p.images}`,
  GATE_FORGETS_IMAGES: (p: Params) =>
    `Its model lacks ${count(p.count, 'image')} that the active version has learned. Nobody has withdrawn them, so they may have been left behind in an import, or lost in a restore. Add them under Images, and teach again.`,
  GATE_MORE_FALSE_CALLS: (p: Params) =>
    `It would stop ${p.count} of ${p.good} good images. The active version stops ${p.before} of them.`,
  GATE_THRESHOLDS_STALE: (p: Params) =>
    `Its thresholds were set for the model ${p.active}, but ${p.model} scores on another scale, so bad parts could pass. Choose thresholds for this draft, or teach the product again.`,
  GATE_REGION_PARTLY_SEEN: (p: Params) =>
    `The model ${p.model} would see only the middle ${p.percent} % of the box ${p.region}, so a defect in the rest would pass. Draw the box in the shape of the model’s input, or use a version of the model that does not crop.`,
  GATE_LEARNED_TEST_IMAGES: (p: Params) =>
    `Its model has learned ${count(p.count, 'image')} that somebody has since reserved for testing. Teach the product again.`,
  GATE_LEARNED_OUTLIERS: (p: Params) =>
    `Its model has learned ${count(p.count, 'outlier')} as good, and nobody has confirmed that. If one shows an empty fixture or a bad part, such parts would pass. Teach with decisions again to see the images.`,
  GATE_MISSES_HELD_OUT: (p: Params) =>
    `Its model finds ${count(p.count, 'bad image')} only after learning the image, so it may miss similar defects that the active model finds.`,
  GATE_CLASS_IMAGES_GONE: (p: Params) =>
    `The classes of some parts are not checked, because their images are gone: ${p.parts}`,
  GATE_IMAGES_GONE: (p: Params) =>
    `Some confirmed defects are not checked, because their images are gone (${p.count}): ${p.parts}`,
  GATE_IMAGES_EXCLUDED: (p: Params) =>
    `${p.by} took ${count(p.count, 'image')} out of the release rule’s counts (${p.images}). Reason: ${p.reason}`,
  GATE_TOO_SLOW: (p: Params) =>
    `It takes ${p.median_ms} ms, but the budget is ${p.budget_ms} ms, so good parts would not pass. Make it faster, or raise the budget.`,
  GATE_UNTRIED_SETTINGS:
    'No image with the new camera settings has passed yet. Try a good part in the editor’s tab Camera.',
  GATE_CAMERA_NOT_SETTABLE: (p: Params) =>
    `No part would pass at these cameras, because Assay cannot set their exposure or gain: ${p.cameras}`,
  GATE_NEEDS_KNOWN_PART: (p: Params) =>
    `After this change, no part passes at ${p.cameras} until you confirm the checks there with a known part. Have a good part ready before you release it.`,
  GATE_OTHER_BACKGROUND: (p: Params) =>
    `Version ${p.version} of the model ${p.model} was taught with ${backgrounds[p.taught]}, but would now see another background, and would stop good parts. Teach it again, or roll back to the product version that had this model.`,
  GATE_OTHER_CROP: (p: Params) =>
    `Version ${p.version} of the model ${p.model} has learned crops of ${p.taught}, but would now get ${p.given}, and would stop good parts. Teach it again, or go back to the box’s earlier size.`,
  GATE_OTHER_MARGIN: (p: Params) =>
    `Version ${p.version} of the model ${p.model} was taught with a narrower margin around each object, and would stop good parts. Teach it again, or go back to the earlier margin.`,
  GATE_OTHER_LOCATING: (p: Params) =>
    `The part would be located in another way than when version ${p.version} of the model ${p.model} was taught, so the model would stop good parts. Teach it again, or locate the part as before.`,
  GATE_OTHER_TEMPLATE: (p: Params) =>
    `Version ${p.version} of the model ${p.model} was taught with another template, so it would see the part in another pose, and would stop good parts. Teach it again, or go back to the earlier template.`,
  GATE_OTHER_MASK: (p: Params) =>
    `Version ${p.version} of the model ${p.model} was taught with another outline of the part, so it would stop good parts or miss defects. Teach it again, or go back to the earlier outline and margin.`,
  GATE_OUTDATED_TOOL: (p: Params) =>
    `The check ${p.tool} comes from an earlier version of Assay, so no part would pass. Remove the check, and add it again.`,
  GATE_BLIND_MODEL: (p: Params) =>
    `The check ${p.tool || p.model} can stop no part, because none of its model’s classes can fail a part or send it to review. Give a class a threshold, add a check of each object, or remove the check.`,
  GATE_DROPS_TEST_SETS: (p: Params) =>
    `It would no longer replace ${p.recipes}, and so would lose the images that it inherits. Undo that edit.`,
  REJECTS_GOOD_PARTS: (p: Params) =>
    `Every flagged part fails without a review${ofClass(p)}, so about ${p.percent} % of good parts will fail. This was measured on ${p.parts} parts.`,
  REJECT_AT_REMOVED: (p: Params) =>
    `“Fail at” ${p.was} is switched off${ofClass(p)}, because the new model scores on another scale. Flagged parts wait for a review until you set it again.`,
  REJECT_AT_MOVED: (p: Params) =>
    `“Fail at” moves from ${p.was} to ${p.now}${ofClass(p)}, because the new model scores on another scale.`,
  ROLLBACK_NEEDS_CONSENT: (p: Params) =>
    [
      `Nothing has changed yet for ${p.recipes}.`,
      p.passed !== '0' &&
        `The earlier version would pass ${count(p.passed, 'confirmed defect')}: ${p.parts}.`,
      p.untried !== '0' &&
        `${count(p.untried, 'confirmed defect')} could not be tried, for lack of time or of a usable image.`,
      p.unread === 'true' && 'The confirmed defects could not be read.',
    ]
      .filter(Boolean)
      .join(' '),
  GATE_NO_IDENTITY:
    'The release rule needs two people, each with their own account. You are not logged in.',
  GATE_IS_AUTHOR: (p: Params) =>
    `A second person must release it, because you (${p.author}) saved it. Send them the link to the draft.`,
  GATE_NO_AUTHOR:
    'The release rule needs two people, and nobody with an account has saved this draft. One signs as its author, and another releases it.',
} satisfies Sentences
