import type { en } from './en.ts'

export const zh: typeof en = {
  checks: {
    code: {
      title: '读码',
      example: 'Data Matrix、QR 或条码',
      where: '请在码的周围拖出方框，并包含其空白边。',
    },
  },
  notVerified: '此检查项不校验码的印制质量，也不校验码旁的文字。',
  codeFormat: '码制',
  codePattern: '正则表达式',
  patternHint: '表达式 .{12} 接受任意 12 个字符，SN[0-9]+ 接受 SN 加任意位数字。',
  codeLength: '数据字符数',
  checkCharacter: '其后带校验字符',
  anyText: '任意文本',
  sets: '从码中获取',
  matches: '必须与给定值一致',
  codeValues: { '': '无', serial: '序列号', lot: '批次', 'serial,lot': '序列号和批次' },
  dotted: '点阵码（激光或针式打标）',
  modulePx: '点间距（像素）',
}
