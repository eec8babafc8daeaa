// The English texts of the console's frame and of its shared components.
export const en = {
  pages: { stations: 'Stations', products: 'Products', versions: 'Versions', system: 'System' },
  line: (n: number) => `Line ${n}`,
  unproven: {
    title: (name: string) => `${name} has never found an independent defect.`,
    tools: (names: string) => `This concerns these tools: ${names}.`,
    remedy: 'It may miss many. Add bad samples of your own to its test set, and run a replay.',
    action: 'Test it',
    question: 'Go live anyway?',
  },
  reason: 'Reason',
  reasonHint: 'It is kept in the audit log.',
  uploading: 'Upload',
  checking: 'Check the files',
  onlyAdmin:
    'Only an admin can do this. A node without logins has none: start it with access.require set to always.',
}
