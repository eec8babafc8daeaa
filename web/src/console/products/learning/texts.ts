// The texts for learning from decisions.
const en = {
  version: (v: string) => `Version ${v}`,
  good: 'Good',
  working: 'Working. The line has priority, so this takes longer on a busy node.',
  model: 'Model',
  activeVersion: 'Active version',
  trainingImages: 'Training images',
  recipes: 'Recipe',
  latestVerdicts: 'Latest verdicts',
  noFrames: (recipe: string) => `No frame has arrived for the recipe “${recipe}” yet.`,
  learning: 'Learning',
  learn: 'Learn from today’s decisions',
  decisions: (good: number, bad: number) =>
    `Decided since this version was made: ${good} good, ${bad} defective.`,
  retractedNow: (n: number) =>
    `Training images whose decision no longer stands: ${n}. Learn again to remove them.`,
  outcome: {
    better: 'The new version is better',
    trade_off: 'The new version misses held-out defects that are found today',
    extended: 'The new version has new images, classes or another grade',
    corrected: 'The new version drops retracted decisions',
    not_better: 'Not proposed: it is not better',
    loses_defects: 'Not proposed: confirmed defects would pass',
    too_few: 'Nothing is new',
  },
  next: {
    better: 'Next: activate it.',
    trade_off: 'Weigh the missed defects against the rest before you activate it.',
    extended: 'It is not measurably better.',
    corrected: 'Next: activate it, because the active version may pass such defects.',
    not_better:
      'Next: decide more parts and learn again. A kind of false call needs several examples.',
    loses_defects:
      'Next: check the decisions below, and those on good parts that look like them. ' +
      'If all are right, confirm more such defects.',
    too_few: 'Next: decide parts in the review queue.',
  },
  expected: 'Expected, from all held-out images',
  rate: 'Rate',
  interval: '95 % interval',
  seen: 'Seen',
  falseCallRate: 'False calls, of good parts',
  escapeRate: 'Escapes, of defective parts',
  unknown: 'unknown',
  onTheLine: 'Measured on the line',
  lineBasis: (called: number, calls: number, passed: number, checks: number) =>
    `Called frames: ${called}, decided: ${calls}. Passed frames: ${passed}, decided spot checks: ${checks}.`,
  checksWait: (n: number) => `Spot checks that wait for review: ${n}.`,
  noSpotChecks:
    'Nobody sees the parts that pass. To measure the rates, add spot_check: 1/50 to the recipe.',
  threshold: (score: string) =>
    `Its threshold, ${score} in training, is built in: on the line this version calls a defect from a score of 0.5.`,
  hasClassifier: 'It has a classifier.',
  namesClasses: (names: string) => `It names these classes: ${names}.`,
  change: (recipe: string, rule: string, to: string, from: string) =>
    `Activation changes recipe ${recipe}, ${rule}: ${to}, was ${from}.`,
  doubtful:
    'The model contradicts these labels. Open each, correct the wrong ones, and learn again.',
  doubtfulImage: 'A label that the model contradicts',
  defective: 'Defective',
  measure: 'Measure',
  active: (v: string) => `Version ${v} (active)`,
  candidate: 'Candidate',
  outOf: (n: number, total: number) => `${n} of ${total}`,
  falseCalls: 'False calls on new good parts, held out',
  missed: 'New defects missed, held out',
  found: 'All confirmed defects found',
  passedCalled: 'Calls on parts that had passed',
  callRate: 'Estimated calls without a defect',
  added: (good: number, bad: number, operator: string) =>
    `Learned: ${good} good, ${bad} defective.${operator && ` Decided by ${operator}.`}`,
  unused: (disputed: number, unusable: number, retracted: number) =>
    `Not used: ${disputed} disputed, ${unusable} without a usable image, ${retracted} retracted.`,
  noDefects:
    'No confirmed defect was found, so nothing shows that this version finds defects. Try a known bad part first.',
  outliers: (n: number) =>
    `Outliers learned as good: ${n}. Frames like these would pass. ` +
    'If one shows an empty fixture or a bad part, withdraw its decision and learn again.',
  outlier: 'An outlier that was learned as good',
  lost: 'A confirmed defect that would pass',
  activate: (v: string) => `Activate version ${v}`,
  activated: (v: string) => `Version ${v} is active.`,
  nothingTaught: 'No model of this product was taught, so none can learn from decisions.',
  onlyEngineers: 'An engineer with access to all lines can let this product learn from decisions.',
}

const zh: typeof en = {
  version: (v) => `版本 ${v}`,
  good: '良品',
  working: '正在处理。产线优先，节点繁忙时耗时更长。',
  model: '模型',
  activeVersion: '当前版本',
  trainingImages: '训练图像',
  recipes: '配方',
  latestVerdicts: '最新判定',
  noFrames: (recipe) => `配方“${recipe}”尚未收到图像。`,
  learning: '学习',
  learn: '从今天的复判中学习',
  decisions: (good, bad) => `此版本生成后的复判：良品 ${good}，不良 ${bad}。`,
  retractedNow: (n) => `${n} 张训练图像的复判已失效。请重新学习以将其移除。`,
  outcome: {
    better: '新版本更好',
    trade_off: '新版本会漏检当前能检出的留出缺陷',
    extended: '新版本包含新的图像、类别或等级',
    corrected: '新版本移除了已撤回的复判',
    not_better: '不建议启用：没有改善',
    loses_defects: '不建议启用：已确认的缺陷会漏检',
    too_few: '没有新的复判',
  },
  next: {
    better: '下一步：启用此版本。',
    trade_off: '启用前请权衡漏检的缺陷与其他改善。',
    extended: '未测得明显改善。',
    corrected: '下一步：请启用此版本，当前版本可能漏检此类缺陷。',
    not_better: '下一步：复判更多工件后重新学习。每种误报都需要多个样本。',
    loses_defects: '下一步：检查下列判定以及外观相似的良品判定。如均无误，请确认更多此类缺陷。',
    too_few: '下一步：在复判队列中判定工件。',
  },
  expected: '预期值（基于全部留出图像）',
  rate: '比率',
  interval: '95 % 置信区间',
  seen: '观测数',
  falseCallRate: '误报（占良品）',
  escapeRate: '漏检（占不良品）',
  unknown: '未知',
  onTheLine: '产线实测',
  lineBasis: (called, calls, passed, checks) =>
    `报出图像 ${called}，已复判 ${calls}。合格图像 ${passed}，已抽检 ${checks}。`,
  checksWait: (n) => `待复判的抽检：${n}。`,
  noSpotChecks: '合格工件无人查看。如需测量比率，请在配方中添加 spot_check: 1/50。',
  threshold: (score) => `按训练的分数标度，阈值为 ${score}。阈值已内置：此版本从 0.5 起报出。`,
  hasClassifier: '包含分类器。',
  namesClasses: (names) => `可识别的类别：${names}。`,
  change: (recipe, rule, to, from) =>
    `启用时将修改配方 ${recipe} 的 ${rule}：${to}，原为 ${from}。`,
  doubtful: '模型与这些标签不一致。请逐一打开，更正错误的标签后重新学习。',
  doubtfulImage: '与模型不一致的标签',
  defective: '不良',
  measure: '指标',
  active: (v) => `版本 ${v}（当前）`,
  candidate: '候选版本',
  outOf: (n, total) => `${n} / ${total}`,
  falseCalls: '新良品的误报（留出）',
  missed: '新缺陷的漏检（留出）',
  found: '全部已确认缺陷的检出',
  passedCalled: '原合格工件的报出',
  callRate: '估计的无缺陷报出率',
  added: (good, bad, operator) =>
    `已学习：良品 ${good}，不良 ${bad}。${operator && `复判人：${operator}。`}`,
  unused: (disputed, unusable, retracted) =>
    `未使用：有争议 ${disputed}，无可用图像 ${unusable}，已撤回 ${retracted}。`,
  noDefects: '没有检出任何已确认的缺陷，无法证明此版本能检出缺陷。请先用已知不良品验证。',
  outliers: (n) =>
    `有 ${n} 张离群图像被当作良品学习，类似的图像将被判为合格。如其中有空治具或不良品，请撤回相应判定后重新学习。`,
  outlier: '被当作良品学习的离群图像',
  lost: '会漏检的已确认缺陷',
  activate: (v) => `启用版本 ${v}`,
  activated: (v) => `版本 ${v} 已启用。`,
  nothingTaught: '本产品没有通过示教生成的模型，因此无法从判定中学习。',
  onlyEngineers: '拥有所有产线权限的工程师可以让本产品从判定中学习。',
}

export const texts = { en, zh }
