import type { en } from './en.ts'

export const zh: typeof en = {
  question: '您的工厂如何称呼这种缺陷？',
  check: '此检查项称为',
  close: '关闭此问题',
  title: '缺陷名称',
  faults: { too_low: '过低时', too_high: '过高时', not_found: '未找到时' },
  example: '例如“缺盖”',
  languages: { en: (fault) => `${fault}（英文）`, zh: (fault) => `${fault}（中文）` },
  code: (fault) => `${fault}（代码）`,
}
