import type { en } from './en.ts'

export const zh: typeof en = {
  checks: {
    presence: {
      title: '有无',
      example: '盖子、螺钉或标签是否在位',
      where: '请在必须存在的部件内部拖出方框，使工件移动时方框仍在部件内。',
    },
  },
  notVerified: '此检查项只校验平均亮度。亮度相同的错件或歪斜件也会合格。',
  darkest: '最低灰度',
  brightest: '最高灰度',
  presenceHint:
    '请试检一个缺少该部件的工件，结果必须为不合格。如果空位与部件亮度相同，请示教部件的外观。',
  teachPresence: '改用 20 张图像示教',
}
