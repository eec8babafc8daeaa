import type { en } from './en.ts'

export const zh: typeof en = {
  checks: {
    area: {
      title: '色块面积',
      example: '瓶盖、标签、胶水或油脂',
      where: '请在应有该颜色的位置周围拖出方框，然后点击该颜色。',
    },
  },
  notVerified: '此检查项不校验色块的形状，也不校验其在方框内的位置。',
  min: '下限（%）',
  max: '上限（%）',
  pick: '拾取颜色',
  picking: '高亮的像素计入面积。如需选择其他颜色，请在方框内点击该颜色。',
  chosen: '高亮的像素计入面积。',
  colourAt: ([hue, saturation, brightness]) =>
    `色相 ${hue}°\n饱和度 ${saturation}%\n亮度 ${brightness}`,
  onlyRing: '仅限圆环内',
  ring: '内半径与外半径之比',
  ranges: {
    hue: ['色相起点（°）', '色相终点（°）'],
    saturation: ['饱和度下限（%）', '饱和度上限（%）'],
    brightness: ['亮度下限', '亮度上限'],
    median_brightness: ['亮度中位数下限', '亮度中位数上限'],
  },
}
