import type { en } from './en.ts'

export const zh: typeof en = {
  cards: {
    print: { title: '印字', example: '日期、批号或固定文字', where: '请紧贴一行印字拖出方框。' },
  },
  notVerified: '此检查项不校验印字质量、O 与 0、I 与 1 以及标点：1.5 会被当作 15 而合格。',
  expect: '应有内容',
  expectHint:
    '在产线上，{lot} 和 {serial} 必须与工件一致，文件则不限。{time} 和 {digits:3} 接受任意数字。',
  dateFormat: '日期格式',
  dateHint: '日期从今天起算；如果模板不是今天拍摄的，请核对保质期。',
  offsetMonths: '顺延月数',
  offset: '顺延天数',
  secondFormat: '第二个日期',
  dayBegins: '日期切换时刻',
  dayBeginsHint: '设为 06:00 时，夜班沿用前一天的日期；设为 -02:00 时，从 22:00 起打印次日的日期。',
  midnight: '切换容差（± 分钟）',
  shortMonth: '8 月 31 日加六个月为',
  shortMonths: { last_day: '2 月 28 日', first_day: '3 月 1 日', overflow: '3 月 3 日' },
  direction: '阅读方向',
  directions: ['向右', '向下', '倒置', '向上'],
  passAt: '合格阈值',
  notInstalled: '需要先安装',
  needsModel: '读取印字需要文字模型，该模型尚未安装。',
  modelDir: '各节点上文字模型的文件夹',
  limitations: '不校验：标点、O 与 0、I 与 1，以及印字质量。',
}
