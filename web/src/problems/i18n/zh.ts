import type { en } from './en.ts'
import { containments } from './containments.zh.ts'
import { guards } from './guards.zh.ts'
import { keys } from './keys.zh.ts'
import { objections } from './objections.zh.ts'
import { optimization } from './optimization.zh.ts'
import { reasons } from './reasons.zh.ts'
import { refusals } from './refusals.zh.ts'
import { teaching } from './teaching.zh.ts'
import { warnings } from './warnings.zh.ts'

export const zh: typeof en = {
  sentences: {
    warnings,
    objections,
    reasons,
    guards,
    refusals,
    teaching,
    optimization,
    containments,
  },
  keys,
  sharedSerial: '如果那是序列号相同的另一个工件，请管理员设置 `parts.serials_per_product`。',
  original: '技术信息（英文）',
  elsewhere: (n) => `显示在工位或产品上的警告：${n}`,
  mayBeCarrier: (refusal) =>
    `${refusal}此序列号反复出现。如果它属于托盘等可重复使用的载具，请管理员将读取它的工位列入 \`parts.carrier_stations\`。`,
  links: {
    part: '打开工件',
    checks: '编辑产品',
    images: '添加测试图像',
    thresholds: '查看得分',
    run: '查看使用它的工位',
    versions: '查看历史',
    containment: '查找受影响的工件',
    products: '选择产品',
    models: '查看模型',
    stations: '选择工位',
    review: '去判定工件',
    nodes: '查看集群',
    deliveries: '查看待发送的结果',
    access: '管理密钥',
    addons: '查看已安装的内容',
    backup: '重新备份',
    station: '打开工位',
  },
}
