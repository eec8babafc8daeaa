import type { en } from './en.ts'

export const zh: typeof en = {
  cards: {
    count: {
      title: '数量',
      example: '药片、针脚或孔',
      where: '请在物体周围拖出方框，四周都留出一些背景。',
    },
  },
  pack: {
    offer: '泡罩包装：定位包装，并重复一个泡罩',
    title: '包装的各个泡罩',
    where: '请在左上角的泡罩周围拖出方框。现在每张图像都会定位包装，各泡罩随之移动。',
    method: '每个泡罩的检查方式',
    methodHint: '示教可应对反光的铝箔。计数无需示教，但物体必须与泡罩明显不同。',
    taught: '用良品包装示教',
    counted: '对其中的物体计数',
  },
  notVerified: '此检查项不校验物体的位置、裂纹、斑点和小缺口。',
  min: '最少数量',
  max: '最多数量',
  diameter: '圆形物体直径（像素）',
  minArea: '最小物体（像素²）',
  maxArea: '最大物体（像素²）',
  threshold: '灰度阈值',
  fillHoles: '孔洞计入面积（如垫圈）',
  tone: '物体的灰度',
  otherTone: '周围的灰度',
  shapeLimits: {
    aspect_ratio: ['长宽比下限', '长宽比上限'],
    circularity: ['圆度下限', '圆度上限'],
    hole_share: ['孔洞占比下限', '孔洞占比上限'],
  },
  enclosed: '只计数被工件包围的部分（如孔）',
  shadingCorrection: '校正不均匀光照',
  maxRailArea: '忽略导轨的面积上限（像素²）',
  anyShape: '接受任意形状',
  anyColour: '接受任意颜色',
  darkest: '最低灰度',
  brightest: '最高灰度',
  greyHint: (dust) =>
    `只有灰度在范围内的物体才会被计数。小于 ${dust} 像素²（最小物体的五分之一）的视为灰尘。`,
  noGrey: '未设置物体的灰度范围时，空穴可能被计为物体。“重新建议”可从模板取得该范围。',
  automatic: '自动',
}
