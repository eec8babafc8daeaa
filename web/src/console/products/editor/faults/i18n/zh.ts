import type { en } from './en.ts'

export const zh: typeof en = {
  question: '您的工厂如何称呼这种缺陷？',
  faults: {
    too_low: '过低时的缺陷名',
    too_high: '过高时的缺陷名',
    full: '方框全满时的缺陷名',
    empty: '方框全空时的缺陷名',
    not_found: '未找到时的缺陷名',
  },
  translation: '英文名',
  code: '缺陷代码',
}
