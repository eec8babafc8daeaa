import type { en } from './en.ts'

export const zh: typeof en = {
  open: '设定限值',
  needsImages: (least, n) =>
    `至少需要 ${least} 张良品图像，而此产品只有 ${n} 张。请将图像拖到图像列表上，并标为良品。`,
  choosing: '正在用已标注的图像试验其他设置…',
  measuring: '正在测量良品图像…',
  trying: '正在用新限值试检所有已标注的图像…',
  basis: (n) => `这些限值来自 ${n} 张良品图像。`,
  kept: '您选定的设置和限值、预期数量、文本和以毫米计的尺寸保持不变。',
  numbers: '新的设置和限值',
  move: {
    question: (check) => `检查项 ${check} 是否应改测另一条边缘？`,
    why: '上方的计数来自新边缘。请仅在它正是您要测量的边缘时采用，因为错误的边缘也可能碰巧拦下这些图像。',
    picture: '一张良品图像，标有当前边缘和新边缘',
    accept: '采用新边缘',
    decline: '保留当前边缘',
  },
  otherSettings: (check) => `图像为 ${check} 选出了其他设置。`,
  gains: {
    escapes: (from, to) => `通过的不良品图像：${from} → ${to} 张。`,
    unmeasuredGood: (from, to) => `它未找到目标的良品图像：${from} → ${to} 张。`,
    stoppedGood: (from, to) => `它拦下的良品图像：${from} → ${to} 张。`,
    stoppedBad: (from, to) => `它拦下的不良品图像：${from} → ${to} 张。`,
  },
  findsNothing: (check, n, all) => `检查项 ${check} 在 ${all} 张良品图像中的 ${n} 张里未找到目标。`,
  remedies: {
    gauge:
      '请打开下方一张被拦下的图像。如果边缘在框外，请移动或放大方框。如果边缘在框内，则是结果一致的卡尺太少，例如因为泡沫或反光，请将方框移到边缘更清晰的位置，或选择另一条边缘。然后重新设定限值。',
    colour_area:
      '请打开下方一张被拦下的图像。将方框移到该颜色上，或重新点选颜色，然后重新设定限值。',
  },
  remedy:
    '请打开下方一张被拦下的图像。移动或放大方框，使每张图像中要检查的目标都在框内，然后重新设定限值。',
  sameImages: (n) => `其中 ${n} 张图像参与了设置和限值的选择，因此在新零件上的错误可能更多。`,
  tooFew: (checks, least) =>
    `${checks} 的部分限值保持不变，因为已测量并纳入的良品图像少于 ${least} 张。请添加或纳入更多图像。`,
  conflicts: (checks) =>
    `${checks} 的部分限值保持不变，因为良品图像与您输入的限值矛盾，或彼此差异过大。请检查这些限值和标注。`,
  leftOut: '在您纳入之前不予采用',
  include: '纳入',
  cleared: '此图像只因操作员判为误报才算作良品。',
  outlier: (value, number, low, high) => `${value}为 ${number}，而其他图像为 ${low} 至 ${high}。`,
  imageLimits: '图像限值',
  readings: {
    image_mean: '图像亮度',
    grey: '灰度',
    grey_inside: '内侧灰度',
    grey_outside: '外侧灰度',
    edge_deviation: '边缘偏差',
    aspect_ratio: '长宽比',
    circularity: '圆度',
    hole_share: '孔洞占比',
  },
  escapes: (n, all) => `将会通过的不良品图像：${n} 张，共 ${all} 张`,
  stopped: (n, all) => `将被拦下的良品图像：${n} 张，共 ${all} 张`,
  notTried: (n) => `无法试检的图像：${n} 张`,
  noBadImages: '没有图像被标为不良品，因此无法得知这些限值能否拦下不良品。',
  everyCamera: (checks) =>
    `${checks} 的设置来自文件或多台相机，因此开始使用这些设置的相机需要已知样件。`,
  apply: '采用这些限值',
  good: '良品',
  bad: '不良品',
  noValue: '无测量值',
  showRest: (n) => `显示另外 ${n} 张图像的值`,
}
