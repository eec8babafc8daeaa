import type { containments as english } from './containments.en.ts'
import type { Params } from './sentences.ts'

const fields: Params = { line: '产线', station: '工位', lot: '批次', recipe: '产品' }

export const containments: typeof english = {
  CONTAINMENT_UNKNOWN_NAME: (p) =>
    `没有工件的${fields[p.field] ?? '名称'}是“${p.name}”，因此不会检查任何工件。` +
    (p.similar ? `您是否想输入 ${p.similar}？` : '请核对名称。'),
  CONTAINMENT_MATCHES_NOTHING:
    '此产品没有工件同时符合所填的批次、产线、工位和时间，因此不会检查任何工件。请扩大时间范围，或清空某一项。',
}
