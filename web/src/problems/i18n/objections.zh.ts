import type { objections as en } from './objections.en.ts'

const ofClass = (key: string) => (key === '*' ? '' : `（${key.replace('/*', '')}）`)

const backgrounds: Record<string, string> = {
  visible: '背景可见',
  masked: '工件轮廓以外已遮盖',
  painted: '背景已隐藏',
}

export const objections: typeof en = {
  GATE_NO_REPORT: '发布规则要求先用产品的图像回放此草稿。',
  GATE_NEEDS_PERSON: '该产品设有发布规则，此草稿必须由人员发布。',
  GATE_ESCAPES: (p) => `“${p.test_set}”中有 ${p.count} 张缺陷图像未被检出，超出发布规则的限制。`,
  GATE_FALSE_CALLS: (p) => `“${p.test_set}”中有 ${p.count} 张良品图像被误报，超出发布规则的限制。`,
  GATE_NO_DEFECTS: '发布规则要求至少有一张缺陷图像。请在“图像”中添加。',
  GATE_NO_GOOD_IMAGES: '发布规则要求有未用于示教的良品图像。请在“图像”中添加。',
  GATE_NOT_JUDGED: (p) => `回放未能判定“${p.test_set}”中的 ${p.count} 张图像。请重新运行。`,
  GATE_REPLAY_FAILED: '发布所需的回放失败。请重新运行。',
  GATE_VARIANT_UNTRIED: (p) =>
    `没有任何运行中的节点能运行模型的计算图 ${p.variant}，因此无法用已确认的缺陷测试它。请启动一个装有 OpenVINO 且能运行它的节点。`,
  GATE_VARIANT_UNUSED: (p) =>
    `模型的计算图 ${p.variant} 未经测试，因为节点不接受它，也不会使用它。`,
  GATE_PASSES_DEFECTS: (p) =>
    p.compared === 'false'
      ? `它会放行 ${p.count} 张标注为不良的图像。请修改检查项或标注。`
      : `它会漏检 ${p.count} 张不良图像，而当前版本能检出。`,
  GATE_CALLS_ELSEWHERE: (p) => `在 ${p.count} 张图像中，它虽报出其他缺陷，却漏掉了已确认的缺陷。`,
  GATE_OTHER_REASON: (p) =>
    `新版本仍会拦下 ${p.count} 张不良图像，但报出的问题与之前不同。还没有人标出哪个才是真正的缺陷。`,
  GATE_REFUSES_IMAGES: (p) => `它拒绝判定 ${p.count} 张有已确认缺陷的图像，例如因为尺寸不符。`,
  GATE_CHANGES_CLASSES: (p) =>
    `当前版本分类正确的 ${p.count} 张图像会被分到错误的类别：${p.images}`,
  GATE_LABELS_CHANGED: (p) =>
    `其模型学习过的 ${p.count} 张图像的标签已被撤回或推翻。请重新示教该产品。`,
  GATE_FORGETS_DEFECTS: (p) =>
    `其模型缺少当前版本学习过的 ${p.count} 张不良图像。没有人撤回这些图像，它们可能在恢复备份时丢失。请重新判定这些工件或添加其图像，然后重新示教：${p.images}`,
  GATE_FORGETS_IMAGES: (p) =>
    `其模型缺少当前版本学习过的 ${p.count} 张图像。没有人撤回这些图像，它们可能在导入时未被带入，或在恢复备份时丢失。请在“图像”中添加，然后重新示教。`,
  GATE_MORE_FALSE_CALLS: (p) =>
    `它会拦下 ${p.good} 张良品图像中的 ${p.count} 张，而当前版本只拦下其中 ${p.before} 张。`,
  GATE_THRESHOLDS_STALE: (p) =>
    `其阈值是为模型 ${p.active} 设置的，而 ${p.model} 的评分尺度不同，不良品可能因此通过。请为此草稿选择阈值，或重新示教该产品。`,
  GATE_REGION_PARTLY_SEEN: (p) =>
    `模型 ${p.model} 将只能看到方框 ${p.region} 中间的 ${p.percent} %，其余部分的缺陷会被放过。请按模型输入的形状绘制方框，或改用不裁剪的模型版本。`,
  GATE_LEARNED_TEST_IMAGES: (p) =>
    `其模型学习过的 ${p.count} 张图像现已保留用于测试。请重新示教该产品。`,
  GATE_LEARNED_OUTLIERS: (p) =>
    `其模型将 ${p.count} 张异常图像学为良品，且无人确认。如果其中有空治具或不良品，此类工件会被放行。请再次用复判结果示教，以查看这些图像。`,
  GATE_MISSES_HELD_OUT: (p) =>
    `其模型只有在学习之后才能检出 ${p.count} 张不良图像，因此可能漏检当前模型能检出的类似缺陷。`,
  GATE_CLASS_IMAGES_GONE: (p) => `部分工件的图像已不存在，因此未检查其类别：${p.parts}`,
  GATE_IMAGES_GONE: (p) => `有 ${p.count} 个已确认缺陷的图像已丢失，未作检查：${p.parts}`,
  GATE_IMAGES_EXCLUDED: (p) =>
    `${p.by} 将 ${p.count} 张图像移出了发布规则的统计（${p.images}）。原因：${p.reason}`,
  GATE_TOO_SLOW: (p) =>
    `耗时 ${p.median_ms} 毫秒，而时限为 ${p.budget_ms} 毫秒，良品将无法通过。请缩短耗时，或放宽时限。`,
  GATE_UNTRIED_SETTINGS:
    '尚无使用新相机设置的图像通过试检。请在编辑器的“相机”选项卡中试检一个良品。',
  GATE_CAMERA_NOT_SETTABLE: (p) =>
    `Assay 无法设置以下相机的曝光或增益，其工位将没有工件能通过：${p.cameras}`,
  GATE_NEEDS_KNOWN_PART: (p) =>
    `此更改生效后，须先在 ${p.cameras} 用已知工件确认检查项，否则没有工件能通过。发布前请备好一个良品。`,
  GATE_OTHER_BACKGROUND: (p) =>
    `模型 ${p.model} 的版本 ${p.version} 示教时的状态是“${backgrounds[p.taught]}”，现在却会看到不同的背景，良品将被拦下。请重新示教，或回滚到使用该模型的产品版本。`,
  GATE_OTHER_CROP: (p) =>
    `模型 ${p.model} 的版本 ${p.version} 学习的是 ${p.taught} 的裁剪图，现在却会得到 ${p.given} 的裁剪图，良品将被拦下。请重新示教，或恢复方框原来的大小。`,
  GATE_OTHER_MARGIN: (p) =>
    `模型 ${p.model} 的版本 ${p.version} 示教时每个物体周围的边距更窄，良品将被拦下。请重新示教，或恢复原来的边距。`,
  GATE_OTHER_LOCATING: (p) =>
    `工件的定位方式与模型 ${p.model} 的版本 ${p.version} 示教时不同，良品将被拦下。请重新示教，或恢复原来的定位方式。`,
  GATE_OTHER_TEMPLATE: (p) =>
    `模型 ${p.model} 的版本 ${p.version} 是用另一个模板示教的，现在看到的工件位姿会不同，良品将被拦下。请重新示教，或恢复原来的模板。`,
  GATE_OTHER_MASK: (p) =>
    `模型 ${p.model} 的版本 ${p.version} 示教时的工件轮廓不同，可能拦下良品或漏掉缺陷。请重新示教，或恢复原来的轮廓和边距。`,
  GATE_OUTDATED_TOOL: (p) =>
    `检查项 ${p.tool} 来自 Assay 的早期版本，因此没有工件能通过。请删除该检查项，然后重新添加。`,
  GATE_BLIND_MODEL: (p) =>
    `检查项 ${p.tool || p.model} 无法拦下任何工件，因为其模型没有任何类别能判为不合格或送去复核。请为某个类别设定阈值，添加对每个物体的检查，或删除该检查项。`,
  GATE_DROPS_TEST_SETS: (p) => `它将不再替代 ${p.recipes}，因而失去继承的图像。请撤销该项修改。`,
  REJECTS_GOOD_PARTS: (p) =>
    `被报出的工件不经复判即判为不良${ofClass(p.class)}，因此约 ${p.percent} % 的良品会被判为不良（按 ${p.parts} 件测得）。`,
  REJECT_AT_REMOVED: (p) =>
    `新模型的得分尺度不同，因此自动判不良的阈值 ${p.was} 已关闭${ofClass(p.class)}。重新设置之前，被报出的工件将等待复判。`,
  REJECT_AT_MOVED: (p) =>
    `新模型的得分尺度不同，因此自动判不良的阈值由 ${p.was} 改为 ${p.now}${ofClass(p.class)}。`,
  ROLLBACK_NEEDS_CONSENT: (p) =>
    [
      `${p.recipes} 尚未更改。`,
      p.passed !== '0' && `之前的版本会放过 ${p.passed} 个已确认的缺陷：${p.parts}。`,
      p.untried !== '0' && `因时间不足或没有可用的图像，${p.untried} 个已确认的缺陷未能试检。`,
      p.unread === 'true' && '无法读取已确认的缺陷。',
    ]
      .filter(Boolean)
      .join(''),
  GATE_NO_IDENTITY: '发布规则要求两人各用自己的账户操作。您尚未登录。',
  GATE_IS_AUTHOR: (p) =>
    `此草稿由您（${p.author}）保存，必须由第二人发布。请把草稿的链接发给对方。`,
  GATE_NO_AUTHOR:
    '发布规则要求两人操作，而此草稿还没有登录用户作为作者。须由一人署名，另一人发布。',
}
