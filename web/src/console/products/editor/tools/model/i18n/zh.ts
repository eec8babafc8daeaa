import type { en } from './en.ts'

export const zh: typeof en = {
  cards: {
    surface: {
      title: '表面缺陷',
      example: '划痕、凹坑和污渍',
      where: '请在该表面周围拖出方框，然后用约 20 个良品示教。',
    },
    model: {
      title: '自有模型',
      example: '您在别处训练的模型',
      where: '请在模型要查看的部位拖出方框。',
    },
  },
  model: '模型',
  upload: '上传 ONNX 模型',
  activeVersion: (v) => `版本 ${v} 已启用。`,
  newVersion: (v) => `版本 ${v} 将随草稿一起发布。`,
  useVersion: (v) => `使用版本 ${v}`,
  needsTeaching: '先画好此检查项的所有方框，再用良品示教。',
  ruleFor: (label) => `${label} 的规则`,
  allClasses: '所有缺陷',
  otherClasses: '其他所有类别',
  className: '类别',
  rule: '规则',
  ruleKinds: { call: '判为缺陷', count: '必须存在', ignore: '忽略' },
  addClass: '为某个类别添加规则',
  removeRule: '删除规则',
  reviewAt: '复判阈值',
  rejectAt: '不合格阈值',
  never: '从不',
  minSize: '最小尺寸（像素）',
  maxCount: '数量超过即不合格',
  expect: '数量',
  atLeast: '至少',
  atMost: '至多',
  presentAt: '计数得分下限',
}
