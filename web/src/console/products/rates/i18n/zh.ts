import type { en } from './en.ts'

export const zh: typeof en = {
  mistake: '错误',
  rate: '比率',
  interval: '95 % 置信区间',
  seen: '观测数',
  falseCallRate: '误报（占良品）',
  escapeRate: '漏检（占不良品）',
  unknown: '未知',
  onTheLine: '产线实测',
  lineBasis: (called, calls, passed, checks) =>
    `报出图像 ${called}，已复判 ${calls}。合格图像 ${passed}，已抽检 ${checks}。`,
  checksWait: (n) => `待复判的抽检：${n}。`,
  atLeast: (percent, returned) => `至少 ${percent} % 的缺陷已漏检。退回的不良品：${returned}。`,
  decideSpotChecks: '仅凭报出的工件无法得知漏检率。请复判更多抽检和报出的工件，包括已剔除的工件。',
  noSpotChecks: '合格工件无人查看。如需测量比率，请在编辑器的“常规”中开启抽检。',
}
