import type { guards as en } from './guards.en.ts'

export const guards: typeof en = {
  LOCATE_ABSENT: '未找到此产品的工件。请确认工件在位、完整且有照明，并检查触发。',
  LOCATE_FAINT: '工件的对比度远低于模板。请检查光源和曝光。',
  LOCATE_FLIPPED: '工件正反面放反，或是此产品的镜像件。请将其翻面，并检查供料器。',
  LOCATE_TURNED:
    '工件的转角超出了产品允许的范围。请检查工件和导轨。如需允许任意角度，请将最大角度设为 180°。',
  LOCATE_SHIFTED: '工件的偏移超出了产品允许的范围。请检查夹具和触发，或增大最大平移。',
  LOCATE_OUTSIDE_WINDOW: '只在搜索窗口之外找到了工件。请检查触发，或扩大窗口。',
  LOCATE_CUT_OFF: '工件有一部分在图像之外。请检查触发和导轨。',
  LOCATE_AREA_OUTSIDE: '检测范围超出了图像。请将工件移向中央，或在编辑器中绘制工件轮廓。',
  LOCATE_TWO_PARTS: '图像中有两个工件。请将工件分开，或缩小搜索窗口，使其只包含一个工件。',
  LOCATE_AMBIGUOUS:
    '工件以两种姿态都能匹配模板。如为良品，请在能区分二者的特征上绘制定位特征，或设置对称性。',
  LOCATE_SCALE: '工件比模板中的大或小。请确认工件正确，且相机未被移动。',
  LOCATE_FURTHER_OBJECT:
    '工件旁边有其他物体。请将其移走。如果它属于设备，请将其加入产品的夹具范围。',
  SHAPE_TOO_LONG: '工件过长。请检查其端部。如果设备接触端部，请将该处加入产品的夹具范围。',
  SHAPE_TOO_SHORT: '工件过短。请检查其端部。如果设备遮挡端部，请将该处加入产品的夹具范围。',
  SHAPE_AREA: '工件的面积过大或过小。请确认它是一个完整的工件。如为良品，请放宽面积限值。',
  SHAPE_LENGTH: '工件过长或过短。请确认它是一个完整的工件。如为良品，请放宽长度限值。',
  SHAPE_ENDS_ALIKE: '无法区分工件的两端。请检查两端。如为良品，请将对称性设为“2 个姿态相同”。',
  SHAPE_PROTRUSION:
    '工件上有多余部分伸出。请检查其轮廓。如果设备接触工件，请将该处加入产品的夹具范围。',
  TEACH_OBJECT_AT_BORDER: '物体被边缘截断。',
  TEACH_OBJECT_TOUCHES: '物体与其他物体接触，或比其他物体大得多。',
  TEACH_OBJECT_UNMARKED: '不良图像中的物体只有在被标出后才用于示教。',
}
