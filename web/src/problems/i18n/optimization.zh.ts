import type { optimization as en } from './optimization.en.ts'

export const optimization: typeof en = {
  OPTIMIZE_NO_OPENVINO:
    '更快的计算图需要 OpenVINO。请在这台计算机上运行 `assayd runtime install openvino`，然后重启 Assay。',
  OPTIMIZE_TAUGHT: '示教的模型已经使用最快的计算图。',
  OPTIMIZE_NO_RECIPE: '没有产品使用此模型。请先创建产品。',
  OPTIMIZE_BELT: (p) =>
    `${p.recipe} 用此模型跟踪传送带上的工件。已保存的图像无法证明更快的计算图仍能找到每个工件。`,
  OPTIMIZE_BUSY: (p) => `正在为 ${p.model} 提速。请等待其结束。`,
  OPTIMIZE_CANCELLED: '有人停止了本次比较。',
  OPTIMIZE_FAILED: '比较未能完成。',
  OPTIMIZE_TOO_FEW_IMAGES: (p) =>
    `比较至少需要 ${p.min_bad} 张被模型拦下的不良图像和 ${p.min_good} 张被模型放行的良品图像。${p.recipe} 分别只有 ${p.bad} 张和 ${p.good} 张。`,
  OPTIMIZE_NO_BFLOAT16: '此处理器不支持 bfloat16。',
  OPTIMIZE_NO_CONVOLUTION: '此网络没有能用 int8 提速的层。',
  OPTIMIZE_CANNOT_RUN: '无法生成或运行此计算图。',
  OPTIMIZE_CLASS_MISSING: (p) =>
    `${p.recipe} 的图像中没有这些类别：${p.classes}。int8 计算图可能漏掉它没见过的缺陷，请为每个类别至少添加两张图像。`,
  OPTIMIZE_CLASS_UNCALIBRATED: (p) =>
    `没有剩余的图像可用于校准这些类别：${p.classes}。请添加不良图像，使总数超过 ${p.min_bad} 张，且每个类别至少两张。`,
  OPTIMIZE_LOSES_DEFECTS: (p) =>
    `它会漏检 ${p.recipe} 的 ${p.count} 个缺陷，例如 ${p.image} 中的缺陷。`,
  OPTIMIZE_STOPS_GOOD: (p) =>
    `在 ${p.recipe} 的 ${p.total} 张良品图像中，它会多拦下 ${p.count} 张。上限为 ${p.percent} %。`,
  OPTIMIZE_BAND_TOO_WIDE: (p) =>
    `它使 ${p.image} 的一个得分变化了 ${p.change}，因此每个阈值两侧 ${p.band} 以内都需要复核。模型不显示低于 ${p.floor} 的得分，这个范围对它来说太宽。`,
  OPTIMIZE_NOT_FASTER: (p) => `算上对 ${p.percent} % 图像的复核，它并不比当前模型快。`,
  OPTIMIZE_HAS_VARIANT: (p) =>
    `版本 ${p.version} 已有更快的 ${p.precision} 计算图，且适用于使用此模型的所有产品。`,
  OPTIMIZE_FLOAT_MISTAKES: (p) =>
    `当前模型判错了 ${p.recipe} 的 ${p.bad} 张不良图像和 ${p.good} 张良品图像，这些图像不计入比较。`,
  OPTIMIZE_NOT_JUDGED: (p) => `${p.recipe} 无法判定其中 ${p.count} 张图像，这些图像不计入比较。`,
  OPTIMIZE_BORROWS_IMAGES: (p) =>
    `${p.recipe} 自己的图像太少，因此加入了使用此模型的其他产品的图像。`,
  OPTIMIZE_PINNED: (p) =>
    `${p.recipe} 指定了模型的版本 ${p.version}，在编辑该产品之前会继续使用它。`,
  OPTIMIZE_EARLIER_VARIANT: (p) =>
    `版本 ${p.version} 含有较早的 ${p.precision} 计算图，可能存在同样的问题。请发布不含它的版本。`,
}
