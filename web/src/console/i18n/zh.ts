import type { en } from './en.ts'

export const zh: typeof en = {
  line: (n) => `第 ${n} 行`,
  unproven: {
    title: (name) => `${name} 尚未用不良品测试。`,
    tools: (names) => `涉及的检查项：${names}。`,
    remedy: '它可能漏检很多。请在“图像”中添加未参与示教的不良品图像。',
    action: '去测试',
    question: '仍要投入生产吗？',
  },
  reason: '原因',
  reasonOptional: '尚无工位运行过此产品，因此可以不填。',
  reasonHint: '将记入审计日志。',
  uploading: '上传',
  checking: '检查文件',
  onlyAdmin: '只有管理员可以执行此操作。',
  createAdmin: '请先创建管理员账户。',
  createAdminHint:
    '请打开 Assay 启动时输出的一次性链接。该链接也保存在数据目录的 first-admin.url 文件中。',
  logInAsAdmin: '以管理员身份登录',
  lostAdminHint: '如果没有密码，可用以下命令添加账户：',
}
