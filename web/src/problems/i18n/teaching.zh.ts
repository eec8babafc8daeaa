import type { teaching as en } from './teaching.en.ts'

export const teaching: typeof en = {
  TEACH_OBJECT_AT_BORDER: '物体被边缘截断。',
  TEACH_OBJECT_TOUCHES: '物体与其他物体接触，或比其他物体大得多。',
  TEACH_OBJECT_UNMARKED: '不良图像中的物体只有在被标出后才用于示教。',
  BELT_NO_PARTS: '没有工件通过判定线。请检查方向，并在两帧中标出每个工件。',
  BELT_CUT_PARTS: (p) =>
    `${p.parts} 个工件中有 ${p.count} 个被边缘截断，需要人工复判。请加宽区域或窗口。`,
  BELT_LOST_PARTS: (p) => `有 ${p.count} 个工件在判定前丢失。请再标注一帧含有此类工件的画面。`,
  BELT_UNOBSERVED: (p) =>
    `工件可能未被看到就通过，首次出现在第 ${p.seconds} 秒。请提高最高速度或帧率，或再标注一帧。`,
  GATE_BELT_LOSES_PARTS: (p) =>
    `示教片段中有 ${p.parts} 个工件，其传送带将只记录 ${p.recorded} 个，工件会没有记录就通过。请检查传送带的区域、方向、判定线、速度和图像限值。`,
}
