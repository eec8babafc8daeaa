// The English texts of the console's frame and of its shared components.
export const en = {
  line: (n: number) => `Line ${n}`,
  unproven: {
    title: (name: string) => `${name} is not yet tested with bad parts.`,
    tools: (names: string) => `This concerns these checks: ${names}.`,
    remedy:
      'It may miss many defects. Under Images, add bad parts that were not used for teaching.',
    action: 'Test it',
    question: 'Go live anyway?',
  },
  reason: 'Reason',
  reasonOptional: 'Optional, because no station has run this product yet.',
  reasonHint: 'It is kept in the audit log.',
  uploading: 'Upload',
  checking: 'Check the files',
  onlyAdmin: 'Only an admin can do this.',
  createAdmin: 'Create an admin account first.',
  createAdminHint:
    'Open the one-time link that Assay printed when it started. The link is also in the file first-admin.url in the data directory.',
  logInAsAdmin: 'Log in as admin',
  lostAdminHint: 'Without a password, add an account with:',
}
