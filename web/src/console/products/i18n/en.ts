// The English texts of the Products page. Each tab has its own too.
import { count } from '../../../i18n/helpers.ts'

export const en = {
  title: 'Products',
  newProduct: 'New product',
  none: 'There is no product yet. An engineer with access to all lines can create one.',
  unknown: (name: string) => `There is no active product “${name}”.`,
  unfinished: {
    state: 'Unfinished',
    conflict:
      'Somebody else has changed or discarded this product, so your latest edits are not saved.',
    takeTheirs: 'Take the other version',
    keepMine: 'Keep my version',
    notKept: (why: string) => `Your latest edits are not saved yet. ${why}`,
    discardTitle: (name: string) => `Discard “${name}”`,
    discardHint:
      'This product is not created yet. Its checks, its images and their labels are removed for everybody.',
    discard: 'Discard the product',
  },
  sectionsLabel: 'Sections',
  active: 'Active',
  sections: {
    checks: 'Editor',
    images: 'Images',
    run: 'Run',
    versions: 'Versions',
  },
  activeVersion: (n: number) => `Active, version ${n}`,
  stations: 'Stations',
  noStation: 'None yet',
  yieldToday: 'Yield today',
  yieldOf: (percent: string, parts: number) => `${percent} % of ${count(parts, 'part')}`,
  noParts: 'No parts yet',
  lastTest: 'Last test',
  teachAgain: 'A taught image has a new label. Teach the product again.',
  testStopped: 'The test has stopped. The tab Images says why.',
  fairParts: 'On the parts that are an independent test:',
  notJudged: (n: number) => `Images not judged: ${n}.`,
  retired: 'Retired',
  notReleased: 'Not released',
  untested: 'Not yet tested with bad parts.',
  beforeLastChange: 'Before the last change:',
  editsDraft: (n: number) => `This is draft ${n}.`,
  unsaved: 'Unsaved',
  loading: 'Loading',
  notReady: 'Not ready',
  toActive: 'Open the active version',
  draftWaits: (n: number, author: string, reason: string) =>
    `Draft ${n} by ${author} is not released yet: ${reason}`,
  reviewDraft: 'Review it',
  editDraft: 'Open it here',
  save: {
    action: 'Save',
    title: (name: string) => `Save ${name}`,
    create: 'Create product',
    firstReason: 'New product',
    release: 'Save and release',
    keep: 'Save as draft',
    releaseHint:
      'A release is first checked on the known defects, and then applies at all stations. A draft changes nothing on the line.',
    waiting: 'Checking and loading. Beside a busy line, this can take minutes.',
    outdated: (models: string) =>
      `What these models see has changed since they were taught: ${models}. Teach them again.`,
  },
  release: {
    byRule: 'The product has a release rule, which this change does not meet yet.',
    passesDefects: (n: number) =>
      n > 0
        ? `Confirmed defects that this change would pass: ${n}.`
        : 'The change could not be checked on all confirmed defects.',
    kept: 'Nothing has changed on the line. The change is kept as a draft.',
    risk: 'confirmed defects may pass',
    review: 'Review the draft',
  },
  fromModel: {
    model: (label: string) => `Model ${label}`,
    name: 'Name of the product',
    taken: 'Another product has this name.',
    threshold: 'Fail from this score',
    classes: 'Classes that are defects',
    reference: 'Template',
    dropReference: 'This model compares with a template. Drop the image of a good part here.',
    referenceIs: (key: string) =>
      `Enter ${key} as the camera’s “Side of the part”, so that it gets this template.`,
    samples: 'Sample images',
    needsSamples:
      'First check the model on two or more images of good and bad parts, of up to 8 MB each.',
    golden: (n: number) =>
      `The model’s answers on ${n} samples become its self-test. A node that answers differently does not load it.`,
    oneSided:
      'The samples all pass, or none does. Check the classes, and try both good and bad parts.',
    create: 'Create product',
    record: 'Record the self-test',
    release: 'Release the product',
    reason: (label: string) => `New product from ${label}`,
  },
  archive: {
    export: 'Export product',
    exportHint:
      'One file has the product’s settings, its templates and its models. Calibrations, the masters of gauges and measured escape rates stay here.',
    withTestSet: 'With its images, which show serials and defects',
    tooLarge: (images: number, room: number) =>
      `The images will not fit: they have ${images} MiB, and the file has room for ${room} MiB. Export the product without them, or remove some under Images.`,
    download: 'Download',
    import: 'Import product',
    file: 'Product file',
    reason: (file: string) => `Imported from ${file}`,
    imported: (name: string) => `${name} has arrived as a draft. Nothing has changed on the line.`,
    review: 'Review the draft',
  },
}
