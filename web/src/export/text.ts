// The texts of the export dialog. The type makes a missing translation a build error.
const en = {
  title: 'Export',
  content: 'Content',
  format: 'Format',
  download: 'Download',
  cancel: 'Cancel',
  tables: {
    parts: 'Parts',
    results: 'Results (frames)',
    defects: 'Defects',
    labels: 'Training data',
  },
  from: 'From (local time)',
  to: 'Before (local time)',
  line: 'Line',
  station: 'Station',
  recipe: 'Recipe',
  lot: 'Lot',
  serial: 'Serial',
  defect_class: 'Class',
  filters: {
    verdict: 'verdict',
    decision: 'decision',
    class: 'class',
    view: 'view',
    reference: 'template',
    area: 'area',
  },
  ignored: (names: string[]) =>
    `These filters of the list do not apply to the export: ${names.join(', ')}.`,
  aboutTables: 'An empty field means all. Times in the file are UTC.',
  aboutLabels:
    'A ZIP archive of the images that operators decided completely, with their defects. Its summary.json counts those left out.',
}

const zh: typeof en = {
  title: '导出',
  content: '内容',
  format: '格式',
  download: '下载',
  cancel: '取消',
  tables: { parts: '工件', results: '结果（每帧）', defects: '缺陷', labels: '训练数据' },
  from: '开始（本地时间）',
  to: '结束（本地时间，不含）',
  line: '产线',
  station: '工位',
  recipe: '配方',
  lot: '批次',
  serial: '序列号',
  defect_class: '类别',
  filters: {
    verdict: '结论',
    decision: '判定',
    class: '类别',
    view: '视图',
    reference: '模板',
    area: '区域',
  },
  ignored: (names) => `列表的以下筛选条件不适用于导出：${names.join('、')}。`,
  aboutTables: '留空表示全部。文件中的时间为 UTC。',
  aboutLabels: 'ZIP 压缩包，包含已完整复判的图像及其缺陷。未导出的数量见其中的 summary.json。',
}

export const exportTexts = { en, zh }
