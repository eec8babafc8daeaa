import { keys } from '../../../problems/i18n/keys.zh.ts'
import type { words as en } from './words.en.ts'

export const words: typeof en = {
  none: '没有设置发生更改。',
  adds: (what) => `添加${what}`,
  removes: (what) => `移除${what}`,
  replaces: (what) => `替换${what}`,
  renames: (from, to) => `将“${from}”改名为“${to}”。已记录的结果保留原名称。`,
  check: (name, summary) => `检查项“${name}”（${summary}）`,
  wholeImage: (model) => `模型“${model}”对整幅图像的检查`,
  region: (name) => `框“${name}”`,
  template: (name) => `模板 ${name}`,
  modelVersion: (name, before, after) => `模型 ${name}：版本 ${before} → ${after}`,
  objects: (n) => `${n} 个目标`,
  finder: '查找物体',
  classes: (n) => `${n} 个类别`,
  of: (subject, change) => `${subject}：${change}`,
  redrawn: (what) => `${what}已重新绘制`,
  drawn: '已绘制',
  unset: '未设置',
  on: '开',
  off: '关',
  kinds: {
    model: '模型',
    count: '计数',
    brightness: '亮度',
    colour_area: '色块面积',
    colour: '颜色',
    text: '印字',
    code: '条码',
  },
  keys: { ...keys, 'caliper.min_contrast': '阈值' },
}
