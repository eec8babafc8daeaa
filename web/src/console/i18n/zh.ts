import type { en } from './en.ts'

export const zh: typeof en = {
  pages: { stations: '工位', products: '产品', versions: '版本', system: '系统' },
  line: (n) => `第 ${n} 行`,
  reason: '原因',
  reasonHint: '将记入审计日志。',
}
