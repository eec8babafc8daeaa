import type { teaching as en } from './teaching.en.ts'

export const teaching: typeof en = {
  TEACH_OBJECT_AT_BORDER: '物体被边缘截断。',
  TEACH_OBJECT_TOUCHES: '物体与其他物体接触，或比其他物体大得多。',
  TEACH_OBJECT_UNMARKED: '不良图像中的物体只有在被标出后才用于示教。',
}
