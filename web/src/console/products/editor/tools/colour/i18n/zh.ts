import type { en } from './en.ts'

export const zh: typeof en = {
  checks: {
    colour: {
      title: '色差',
      example: '与良品的颜色一致',
      where: '请在有颜色的部位内拖出方框，并避开反光。',
    },
  },
  notVerified: '此检查项只校验平均颜色。小污点或错误的图案也会合格。',
  curve: '相机的色调曲线（伽马）',
  chooseCurve: '请选择…（暂按 sRGB 处理）',
  curves: {
    srgb: 'sRGB：网络摄像头和视频',
    linear: '线性：伽马关闭或原始 Bayer',
    power: '其他伽马值',
  },
  curveHint: '曲线选错会掩盖色差。请先选择曲线，再采用颜色。',
  exponent: '指数，例如 2.2',
  taught: (lab) => `标准颜色（L, a, b）：${lab}`,
  take: '采用当前图像的颜色',
  white: '用白色参考块校正光照',
  maxDifference: '最大色差（ΔE）',
  whitePatch: '白色参考块',
}
