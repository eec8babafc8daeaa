import type { en } from './en.ts'

export const zh: typeof en = {
  title: '产品',
  newProduct: '新建产品',
  none: '还没有产品。工程师可以示教新产品。',
  unknown: (name) => `没有名为“${name}”的已启用配方。`,
  sections: '配方的各部分',
  tabs: {
    regions: '区域和工具',
    limits: '时限和限值',
    yaml: 'YAML',
    thresholds: '阈值',
    learning: '学习',
  },
  revision: (n) => `修订版 ${n}`,
  active: (n) => `修订版 ${n} 已启用。`,
  editsDraft: (id) => `当前为草稿 ${id}。`,
  unsaved: '未保存',
  loading: '加载中',
  notReady: '未就绪',
  proposalWaits: '新版待启用',
  versions: '版本',
  toActive: '打开已启用的修订版',
  draftWaits: (author, reason) => `${author} 的草稿尚未发布：${reason}`,
  reviewDraft: '审核',
  editDraft: '在此打开',
  release: {
    byRule: '该配方设有发布规则，此更改尚未满足。',
    passesDefects: (n) =>
      n > 0 ? `此更改会放过 ${n} 个已确认的缺陷。` : '未能在全部已确认的缺陷上检查此更改。',
    kept: (draft) => `产线未作任何更改。此更改已保存为草稿 ${draft}。`,
    risk: '已确认的缺陷可能被放过',
    reason: '接受的原因',
    activateAnyway: '接受并启用',
    review: '审核草稿',
  },
}
