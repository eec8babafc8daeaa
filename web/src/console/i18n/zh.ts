import type { en } from './en.ts'

export const zh: typeof en = {
  pages: { stations: '工位', products: '产品', versions: '版本', system: '系统' },
  line: (n) => `第 ${n} 行`,
  unproven: {
    title: (name) => `${name} 从未检出过独立缺陷。`,
    tools: (names) => `涉及的工具：${names}。`,
    remedy: '它可能漏检很多。请将人工挑选的不良样品加入测试集，然后运行回放。',
    action: '去测试',
    question: '仍要投入生产吗？',
  },
  reason: '原因',
  reasonHint: '将记入审计日志。',
  uploading: '上传',
  checking: '检查文件',
  onlyAdmin:
    '只有管理员可以执行此操作。无需登录的节点没有管理员：请将 access.require 设为 always 后启动。',
}
