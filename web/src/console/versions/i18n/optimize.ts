// The texts of the dialog that makes a model faster.
const en = {
  open: 'Make faster',
  title: (model: string) => `Make ${model} faster`,
  about:
    'Assay tries the model in bfloat16 and in int8, and compares both with the present model on the images of its products. ' +
    'Near a threshold, the present model takes a second look, and its answer counts. ' +
    'What passes becomes a new version in a draft. The line is not affected until you release that draft.',
  needs:
    'Each product needs at least 10 bad and 20 good images. For int8 it needs more, with at least two of each defect class.',
  start: 'Start',
  again: 'Start again',
  stop: 'Stop',
  running: 'Comparing. You may close this window and come back later.',
  compared: (product: string, bad: number, good: number) =>
    `Compared for ${product} on ${bad} bad and ${good} good images.`,
  precision: 'Precision',
  time: 'CPU time',
  speed: 'Speed',
  change: 'Largest change',
  secondLooks: 'Second looks',
  couldLose: (parts: number, count: number, of: number) =>
    `It lost none of ${parts} bad parts, so up to ${count} in ${of} could be lost.`,
  wrongImages: (names: string) => `It gets these images wrong: ${names}`,
  result: 'Result',
  present: 'Present model',
  kept: 'Kept',
  dropped: 'Dropped',
  nothing: 'Nothing has passed the comparison, so the model stays as it is.',
  saved: (model: string) => `${model} is saved in a draft.`,
  openDraft: 'Open the draft',
  afterUpload: 'Once a product uses it, Make faster can speed it up on a CPU.',
}

const zh: typeof en = {
  open: '提速',
  title: (model) => `为 ${model} 提速`,
  about:
    'Assay 会尝试以 bfloat16 和 int8 运行模型，并用其产品的图像与当前模型比较。' +
    '得分接近阈值时，由当前模型复核，并以其结果为准。' +
    '通过比较的将成为新版本并存入草稿。发布该草稿之前，产线不受影响。',
  needs: '每个产品至少需要 10 张不良图像和 20 张良品图像。int8 需要更多，且每个缺陷类别至少两张。',
  start: '开始',
  again: '重新开始',
  stop: '停止',
  running: '正在比较。可以关闭此窗口，稍后再回来查看。',
  compared: (product, bad, good) =>
    `已用 ${product} 的 ${bad} 张不良图像和 ${good} 张良品图像比较。`,
  precision: '精度',
  time: 'CPU 时间',
  speed: '速度',
  change: '最大变化',
  secondLooks: '复核比例',
  couldLose: (parts, count, of) =>
    `${parts} 个不良件无一漏检，因此每 ${of} 个中最多可能漏检 ${count} 个。`,
  wrongImages: (names) => `它判错了这些图像：${names}`,
  result: '结果',
  present: '当前模型',
  kept: '保留',
  dropped: '舍弃',
  nothing: '没有任何方案通过比较，模型保持不变。',
  saved: (model) => `${model} 已存入草稿。`,
  openDraft: '打开草稿',
  afterUpload: '有产品使用它之后，可用“提速”加快它在 CPU 上的运行。',
}

export const optimizeTexts = { en, zh }
