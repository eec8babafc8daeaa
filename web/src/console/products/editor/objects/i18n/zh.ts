import type { en } from './en.ts'

export const zh: typeof en = {
  finding: '正在查找物体…',
  found: (n) => `模板中有 ${n} 个完整的物体。`,
  question: '要在每个物体上检查什么？',
  offer: '添加对每个物体的检查项',
  toChoose: '请选择要在每个物体上检查什么。',
  eachObject: '每个物体',
  finds: '查找物体',
  objects: '物体',
  more: (n) => `另有 ${n} 个`,
  teachIntro:
    '请提供合计含 20 个或更多良品的图像。每个不与其他物体接触的物体都会用于示教。随后请在不良图像中标出不良的物体。',
  leftOut: (n) => `未采用的物体：${n} 个`,
  max: '最多数量',
  min: '最少数量',
  nonePasses: '没有物体的图像也可合格',
  atBorder: '位于边缘的物体',
  borders: {
    none: '交人工复判',
    sides: '忽略左右两侧',
    ends: '忽略上下两侧',
    all: '全部忽略',
  },
  otherBorders: '忽略部分',
  ignoredHint: '仅当下一张图像会完整拍到它们时才可忽略，例如在传送带上。',
  margin: '物体四周的余量（像素）',
  maxLength: '良品的最大长度（像素）',
  upright: '将细长物体转正',
  ranges: '合格物体的尺寸',
  noRanges: '合格物体的尺寸：未检查',
  rangesHint:
    '超出这些范围的物体会交人工复判，例如更大的工件或两个相互接触的工件。示教会测量这些范围；使用自己的模型时可以手动输入。',
  measures: {
    area_px: '面积（像素²）',
    length_px: '长度（像素）',
    solidity: '密实度',
    silhouette_px: '轮廓面积（像素²）',
    grey: '灰度',
  },
  ends: ['下限', '上限'],
  anySize: '不限',
}
