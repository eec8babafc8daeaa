// The English texts of the Products page. Each tab has its own too.
export const en = {
  title: 'Products',
  newProduct: 'New product',
  none: 'There is no product yet. An engineer can teach one.',
  unknown: (name: string) => `There is no active recipe “${name}”.`,
  sections: 'Sections of the recipe',
  tabs: {
    regions: 'Regions and tools',
    limits: 'Budget and limits',
    yaml: 'YAML',
    thresholds: 'Thresholds',
    learning: 'Learning',
  },
  revision: (n: number) => `Revision ${n}`,
  active: (n: number) => `Revision ${n} is active.`,
  editsDraft: (id: string) => `This is draft ${id}.`,
  unsaved: 'Unsaved',
  loading: 'Loading',
  notReady: 'Not ready',
  proposalWaits: 'Proposal',
  versions: 'Versions',
  toActive: 'Open the active revision',
  draftWaits: (author: string, reason: string) =>
    `A draft by ${author} is not released yet: ${reason}`,
  reviewDraft: 'Review it',
  editDraft: 'Open it here',
  release: {
    byRule: 'The recipe has a release rule, which this change does not meet yet.',
    passesDefects: (n: number) =>
      n > 0
        ? `Confirmed defects that this change would pass: ${n}.`
        : 'The change could not be checked on all confirmed defects.',
    kept: (draft: string) => `Nothing has changed on the line. It is kept as draft ${draft}.`,
    risk: 'confirmed defects may pass',
    reason: 'Reason to accept that',
    activateAnyway: 'Accept and activate',
    review: 'Review the draft',
  },
}
