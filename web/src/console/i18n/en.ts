// The English texts of the console's frame and of its shared components.
export const en = {
  pages: { stations: 'Stations', products: 'Products', versions: 'Versions', system: 'System' },
  line: (n: number) => `Line ${n}`,
  reason: 'Reason',
  reasonHint: 'It is kept in the audit log.',
}
