// The English texts of the console's frame and of its shared components.
export const en = {
  line: (n: number) => `Line ${n}`,
  unproven: {
    title: (name: string) => `${name} is not yet tested with bad parts.`,
    tools: (names: string) => `This concerns these tools: ${names}.`,
    remedy:
      'It may miss many defects. Under Tests, add images of bad parts that it has not learned, and have them judged.',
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
