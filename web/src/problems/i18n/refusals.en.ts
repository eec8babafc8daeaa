// Why the interlock refuses a part.
import type { Params, Sentences } from './sentences.ts'

/** A sentence, which goes on to say where its reason arose if that was at another station. */
const withOrigin = (sentence: string) => (p: Params) =>
  'origin_station' in p
    ? `${sentence} This concerns the station ${p.origin_station}, and its product ${p.origin_recipe}.`
    : sentence

export const refusals = {
  PART_IN_SETUP: 'The station is in setup mode. Let it go live, and inspect the part again.',
  PART_NOT_INSPECTED:
    'The part was not inspected at this station. Inspect it, or check its serial.',
  PART_IS_CHALLENGE: 'This is a challenge part. Take it off the line.',
  PART_STATION_STOPPED:
    'A challenge has stopped the station, or had stopped it. Inspect the part again after a good challenge.',
  PART_SUSPECT: withOrigin(
    'A station failed its next challenge after it had inspected the part. An engineer must hold or free the part.',
  ),
  PART_BEFORE_RESTORE:
    'A backup was restored since, so a later result may be lost. Inspect the part again.',
  PART_SERIAL_REPEATED: (p: Params) =>
    `Many parts had the serial ${p.serial} within minutes. Check the code reader.`,
  PART_OTHER_PRODUCT: (p: Params) =>
    `The serial ${p.serial} already belongs to a part of another product. Check the part’s code.`,
  PART_MIXED:
    'Two serials were read in one run, so the images may show two parts. Inspect the part again.',
  PART_RUN_REPLACED: 'The part was inspected again, and the later run counts.',
  PART_TOO_OLD: 'The inspection is older than the line allows. Inspect the part again.',
  PART_WRONG_RECIPE:
    'The part was inspected as another product. Select the right product, and inspect the part again.',
  PART_DEFECTIVE: withOrigin(
    'A defect stands against the part. Review the defect, or record a repair and inspect the part again.',
  ),
  PART_HELD: withOrigin('The part is on hold until somebody decides it.'),
  PART_JUDGED_BAD: withOrigin(
    'An operator judged the part bad. Record its repair, and inspect it again.',
  ),
  PART_REPAIRED: withOrigin(
    'The repair is recorded. Inspect the part again where the defect was found, as the same product.',
  ),
  PART_FAILED_IN_SETUP:
    'The part showed a defect in setup mode, after its last run. Inspect it again.',
  PART_NOT_JUDGED:
    'An image could not pass the part. Remove the cause, and inspect the part again.',
  PART_INCOMPLETE: (p: Params) =>
    'views' in p
      ? `Views are missing: ${p.views}. Wait for them, or inspect the part again.`
      : 'Not all views are judged yet.',
  PART_SERIAL_UNREAD:
    'The part’s code was not read. Check the code reader, and inspect the part again.',
  PART_IN_CONTAINMENT: 'A containment is still examining the part. Wait until it has finished.',
  PART_REQUESTED_AGAIN: 'The PLC has requested the part again. Wait for the new result.',
  PART_RECORD_LOST:
    'The database has lost a record about the part. Check the part, record that as a repair, and inspect it again.',
  PART_NODE_CUT_OFF:
    'A node may have newer results that are not in the database. Start that node, or check its network.',
  PART_OUTDATED:
    'The part was judged with settings that had already been replaced. Inspect it again.',
  PART_REQUEST_PENDING:
    'A request for the part is not recorded yet. Wait, or inspect the part again.',
  PART_IMAGE_PENDING:
    'An image of the part is not recorded yet. Wait, or inspect the part again in a minute.',
  PART_UNCHECKED: 'The interlock could not check everything that may stop the part. Try again.',
} satisfies Sentences
