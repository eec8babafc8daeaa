import type { en } from './en.ts'

export const zh: typeof en = {
  title: (serial) => `工件报告：${serial}`,
  truncated: (n) => `此序列号的检测次数较多，仅列出最近 ${n} 次。`,
  interlock: '此工件现在可以放行吗？',
  answer: '结果',
  allowed: '可以放行',
  refused: '不可放行',
  noAnswer: '节点无响应，因此目前不可放行。',
  cannotAsk: '此工件没有自己的序列号，因此无法查询。',
  run: (n, station) => `${station} 的第 ${n} 次检测`,
  missingViews: (views) => `以下视图没有收到图像：${views}。`,
  absent: (n) => `本次检测中已删除或无法列出的结果：${n}。`,
  image: '标出缺陷的工件图像',
  reduced: '此图像已精简，仅保留检查项用到的部分。',
  neverArrived: '没有收到图像。',
  imageStates: {
    IMAGE_STATE_PENDING: '图像正在写入。',
    IMAGE_STATE_SHED: '图像未保留，或已被删除。',
    IMAGE_STATE_LOST: '图像已丢失。',
  },
  download: '下载图像',
  values: '测量值与限值',
  by: '操作人',
}
