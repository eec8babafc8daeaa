import type { teaching as en } from './teaching.en.ts'

export const teaching: typeof en = {
  TEACH_OBJECT_AT_BORDER: '物体被边缘截断。',
  TEACH_OBJECT_TOUCHES: '物体与其他物体接触，或比其他物体大得多。',
  TEACH_OBJECT_UNMARKED: '不良图像中的物体只有在被标出后才用于示教。',
  BELT_NO_VIDEO: '此文件不是 Assay 能读取的视频。请重新复制，或将其转换为 H.264 编码的 MP4。',
  BELT_NO_DECODER: '节点无法读取视频。请让管理员在节点上安装软件包 `assay-video`。',
  BELT_VIDEO_GONE: '节点上已没有该视频，因为视频只保留一小时，重启后也不保留。请重新选择视频。',
  BELT_NO_RECORDING: '相机没有发送视频。请让相机连续采集，不使用触发。',
  BELT_NO_WHOLE_PART: '没有一个已标出的工件完整位于范围内。请标注一张含有完整工件的图像。',
  BELT_NO_PARTS: '没有工件通过计数线。请检查方向，并在两张图像中标出每个工件。',
  BELT_CUT_PARTS: (p) =>
    `${p.parts} 个工件中有 ${p.count} 个被边缘截断，需要人工复判。请加宽范围或窗口。`,
  BELT_LOST_PARTS: (p) => `有 ${p.count} 个工件在判定前丢失。请再标注一张含有此类工件的图像。`,
  BELT_UNOBSERVED: (p) =>
    `工件可能未被看到就通过，首次出现在第 ${p.seconds} 秒。请提高最高速度或相机的采集速率，或再标注一张图像。`,
  GATE_BELT_LOSES_PARTS: (p) =>
    `示教片段中有 ${p.parts} 个工件，其传送带将只记录 ${p.recorded} 个，工件会没有记录就通过。请检查传送带的范围、方向、计数线、速度和图像限值。`,
}
