// The texts of the console's frame and of its shared components.
const en = {
  pages: { stations: 'Stations', products: 'Products', versions: 'Versions', system: 'System' },
  line: (n: number) => `Line ${n}`,
  reason: 'Reason',
  reasonHint: 'It is kept in the audit log.',
}

const zh: typeof en = {
  pages: { stations: '工位', products: '产品', versions: '版本', system: '系统' },
  line: (n) => `第 ${n} 行`,
  reason: '原因',
  reasonHint: '将记入审计日志。',
}

export const texts = { en, zh }
