// What the page says, in both languages. The type makes a missing sentence a fault of the build.
import type { Result, StandingFinding } from './wire.ts'

/** part is the recipe's noun. Plurals say "parts": a list may mix products. */
const en = (part: string) => ({
  title: 'Review', left: 'left', decided: (n: number) => `${n} decided`, queue: 'Waiting, oldest first', arrived: (n: number) => `${n} new`,
  board: `This ${part}`, reference: 'Reference', noReference: 'There is no good image to compare with.', aligned: 'aligned', difference: 'Difference',
  boxes: 'Boxes', heatmap: 'Heatmap', blink: 'Flicker', light: 'Light', whole: 'Whole', pixels: '1:1', closer: 'Closer', wider: 'Wider',
  PASS: 'Pass', FAIL: 'Fail', REVIEW: 'Review', UNDETERMINED: 'Not judged',
  false_call: 'False call', real: 'Real defect', inconclusive: 'Unsure', judged_good: `Whole ${part} good`, judged_bad: `Whole ${part} bad`, escape: 'Missed defect', withdrawn: 'Taken back',
  thisDefect: 'this defect', hold: `hold the ${part}`, note: 'Note', undo: 'Undo', help: 'All keys', space: 'Space',
  defects: `Defects of this ${part}`, noDefects: 'No defect is called in this image.', defect: (n: number) => `Defect ${n}`,
  why: (verdict: string) => `Why the verdict was “${verdict}”`, called: (fail: number, look: number) => `${fail} to fail, ${look} to look at`, unjudged: 'No model judged it in time.',
  rejectAt: (at: string) => `fail from ${at}`, reviewAt: (at: string) => `look from ${at}`, neverFails: 'never fails by itself', score: 'Score',
  size: 'Size', code: 'Code', severity: 'Severity', of5: (n: number) => `${n} of 5`, region: 'Place', serial: 'Serial', lot: 'Lot', order: 'Work order', view: 'View', station: 'Station',
  recipe: 'Recipe', model: 'Model', verdictAfter: 'Verdict after', of: 'of', words: 'Decisions so far', noSerial: 'without serial',
  seconds: (n: number) => `${n} s`, minutes: (n: number) => `${n} min`, hours: (n: number) => `${n} h`, days: (n: number) => `${n} d`,
  nodes: 'Nodes', node: 'Node', version: 'Version', nodeWaiting: 'Frames that wait', nodeJudging: 'In flight', nodeWait: 'Wait of a new one', draining: 'stopping',
  live: 'Live', away: 'No answer', notReady: 'Not judging', theme: 'Dark or light', language: '中文', who: 'Who decides?', whoWhy: 'Your name or badge is recorded with every decision. You are asked once a shift.', name: 'Name or badge', begin: 'Begin', change: 'Change who decides',
  login: 'Log in', logout: 'Log out', userName: 'Name', password: 'Password', loginWhy: 'This node requires a login. Its administrator creates accounts.', wrongPassword: 'Name or password is wrong.',
  loggedIn: (lines: string) => (lines ? `You are logged in for ${lines}.` : 'You are logged in for all lines.'),
  loading: 'Loading…',
  idle: 'Nothing to decide', idleNext: 'Every part is decided. New ones appear here by themselves.',
  pending: 'The image is still being written', pendingNext: 'It appears here by itself.',
  shed: 'The image was deleted', shedNext: `The node keeps images only as long as its rules say. Look at the ${part} itself, then judge it as a whole.`,
  lost: 'The image is lost', lostNext: `The node had it and cannot find it. Look at the ${part} itself, and notify the administrator.`,
  unreadable: 'The image cannot be shown', unreadableNext: `It is fetched again automatically. If it does not appear, look at the ${part} itself.`,
  awayLong: (since: string) => `The node has not answered since ${since}.`, awayNext: 'What you say is kept and sent when it is back. If it stays away, tell whoever looks after it.',
  notReadyLong: 'The node does not judge at present.', notReadyNext: 'Notify an engineer. Parts that are here can be decided.',
  refused: (n: number) => (n === 1 ? 'One decision could not be recorded:' : `${n} decisions could not be recorded:`), again: 'Send again', drop: 'Drop it', tryAgain: 'Try again',
  tooSoon: 'Not recorded: the image was not on the screen yet. Look, then press again.',
  tooFast: 'Not recorded: the keys came too fast. Press one key at a time.',
  notDrawn: `Not recorded: there is no image of this defect. Look at the ${part} itself, then judge it as a whole.`,
  unknownSerial: (code: string) => `Scanned ${code}: no part has this serial. Nothing was decided.`,
  scanFailed: (code: string) => `Scanned ${code}: the node does not answer. Scan it again later.`,
  stale: `This ${part} has changed`, staleNext: `Your decision was made on an older state and is not recorded. Look at the ${part} and decide again.`,
  yours: 'Your decision', lookAgain: 'Look again', overrule: 'Overrule another person?', keepTheirs: 'Keep theirs', recordMine: 'Overrule',
  unsent: (n: number) => `Decisions not recorded yet: ${n}. They stay in this browser and do not count until you are back here. Leave anyway?`,
  ofOther: (n: number, who: string) => `Decisions by ${who} not recorded yet: ${n}. They are sent when ${who} is back at this browser.`,
  stay: 'Stay', logoutFailed: 'You are still logged in: the node does not answer. Try again.',
  noHeatmap: `No heatmap was made for this ${part}.`,
  ahead: 'The node has not recorded your last decisions yet. Wait a moment.', noCall: `No defect is called here: judge the whole ${part}, or press S to hold it.`, nothingToUndo: 'There is nothing to undo.', name_: 'Say first who decides.',
  samePlace: 'The same place on the last parts', calledThere: (n: number, of: number) => `Called on ${n} of ${of}.` + (n > 1 ? ` It comes back: look at the line, not only at the ${part}.` : ''), calledToo: 'Called', clean: 'Clean', ofSerial: 'This serial before, and its other views',
  draw: 'Draw a box around the defect that was missed. Esc leaves.', noPicture: `There is no image to draw on: judge the whole ${part}.`, whatIsIt: 'What was missed?', otherClass: 'Something else', map: `Map of the ${part}: press where to look`, kMissed: 'Draw a defect that was missed',
  stillOpen: `No defect is left, but the verdict stands: judge the whole ${part}.`, noteFor: 'A note for the next decision', noteHow: 'Enter keeps it, Esc leaves.', keep: 'Keep', close: 'Close',
  brightness: 'Brightness', contrast: 'Contrast', invert: 'Invert', reset: 'Reset', sending: (n: number) => `${n} on the way`,
  keysDecide: 'Decide', keysMove: 'Move', keysSee: 'See', kNumber: 'Defect by number', kDefects: 'Defect before, next', kBoards: 'Part before, next', kReference: 'Hold: the reference in place', kBoxes: 'Boxes, heatmap', kZoom: 'Closer, wider', kWhole: `Whole ${part}, and back to the defect`, kPixels: 'One pixel to one', kLight: 'Brightness, contrast, invert', kUndo: 'Undo, as often as you like', kNote: 'A note for the next decision', kHold: `Unsure: hold the ${part}`,

  listsName: 'Lists', lists: { queue: 'Waiting', held: 'Held', results: 'All' }, newestFirst: 'found, newest first', loadMore: 'Load more', link: `Link to this ${part}`,
  findSerial: 'Type or scan a serial', filter: 'Filter', apply: 'Apply', remove: (name: string) => `Remove filter: ${name}`,
  area: 'Area', line: 'Line', class: 'Class', day: 'Day', from: 'From', to: 'Before', time: 'Time', verdict: 'Verdict', decision: 'Decision',
  decisions: { undecided: 'Undecided', real: 'Real defect', false_call: 'False call', escape: 'Missed defect', any: 'Any decision' },
  noMatch: 'No part matches', noMatchNext: 'Change or remove a filter.', noMatchYet: 'Not all results have been searched yet.', searchAll: 'Search all results',
  badLink: 'This link cannot be opened', readOnly: 'Your account can view parts, but cannot decide.',
  claimedBy: (who: string) => `${who} is reviewing this ${part}.`, allTaken: 'Others are reviewing the rest',
  allTakenNext: (who: string) => `The last parts are with ${who}. You can still open one from the list.`,
  heldBy: (who: string, note: string) => `Held by ${who}${note && `: “${note}”`}. Judge the whole ${part} to end the hold.`,
  noneHeld: 'No part is held', noneHeldNext: 'Parts that an operator is unsure about appear here, with the note.',
  superseded: 'Superseded', supersededLong: `This ${part} was inspected again. The later run counts, so this one needs no decision.`,
  frozen: `The camera was frozen, so this image cannot pass the ${part}. Check the camera, and measure the ${part} again.`,

  goodImage: 'Good image',
  standing: ({ kind, run, view }: StandingFinding) => {
    const what = { FINDING_KIND_HELD: 'is on hold', FINDING_KIND_BAD: 'was rejected' }[kind] ?? 'has a defect'
    return `This ${part} does not pass: run ${run}${view && ` (${view})`} ${what}.`
  },
  openRun: (run: number) => `Open run ${run}`,
  partUnknown: `The other runs of this ${part} could not be loaded. One of them may stop it.`,
  measureAgain: `The repair is recorded. Measure the ${part} again.`,
  repairs: 'Repairs',
  recordRepair: 'Record a repair',
  recordAnother: 'Record another repair',
  repairOf: (serial: string) => `Repair of ${serial}`,
  repairMeans: (who: string) => `Repaired by ${who}. Record it when the work is done, then measure the ${part} again.`,
  repairCode: 'Repair code',
  repairRefused: (why: string) => `Not recorded: ${why}`,
  repairUnconfirmed: 'The node did not confirm the repair. Press Record again; it will count only once.',

  grid: 'Grid', openPart: 'Open at full size', selectShown: (n: number) => `Select shown (${n})`, selectAll: 'Select all', selectNone: 'Clear', selected: (n: number) => `${n} selected`,
  bulk: { judged_good: 'Good', judged_bad: 'Bad', inconclusive: 'Hold' }, bulkTitle: (kind: string, n: number) => `${kind}: ${parts(n)}`, inBulk: 'bulk decision',
  bulkMeans: 'This sets the verdict of each part, and can be undone as one. No model learns from it.', record: 'Record', cancel: 'Cancel', reason: 'Reason (required)',
  notShown: (n: number) => `You have not been shown ${n} of them.`, notShownEngineer: 'Give the reason for passing them unseen.',
  notShownOperator: 'Scroll through them first, or ask an engineer. Parts without a called defect, or stopped for another reason too, must be opened one by one.',
  bulkFailed: 'Only some may have been recorded. Try again, or close this and undo.',
  bulkDone: (n: number, skipped: number) => `Recorded for ${parts(n)}.` + (skipped ? ` Skipped ${skipped}: changed meanwhile, confirmed as defective, no image ever arrived, frozen camera, or held by another person (needs an engineer with a reason).` : ''),
  bulkUndoing: 'Undoing the bulk decision…', bulkUndone: (n: number) => `The bulk decision was undone for ${parts(n)}.`,
  undoFailed: 'The bulk decision is not fully undone: the node did not confirm it. Undo again.', undoSingle: 'Your last decision was on a single part. Leave the grid to undo it.',

  lastGood: `Last passed ${part}`, typical: `Typical good ${part}`, strength: 'Heatmap strength', forEngineers: 'Details for engineers',
  lighting: 'The light differs from when this product was taught. If this repeats, notify an engineer.', checkPart: `Check the ${part} yourself. If this repeats, notify an engineer.`,
  causes: {
    none: 'The model found no defect.', quality: 'The image does not have the expected brightness, sharpness or size.', frozen: 'The camera sent the same image twice.',
    position: `The ${part} was not in its usual position.`, image: 'No usable image arrived.', setup: 'The station was not set up for this product.', other: 'The inspection could not be completed.',
  },
})

const parts = (n: number) => (n === 1 ? '1 part' : `${n} parts`)

export type Text = ReturnType<typeof en>

const zh = (part: string): Text => ({
  title: '复判', left: '待复判', decided: n => `已判 ${n} 次`, queue: '等待中，先到先判', arrived: n => `新到 ${n} 件`,
  board: `当前${part}`, reference: '标准图', noReference: '没有可供对比的合格图像。', aligned: '已对齐', difference: '差异',
  boxes: '框', heatmap: '热图', blink: '闪烁对比', light: '亮度', whole: '全图', pixels: '1:1', closer: '放大', wider: '缩小',
  PASS: '合格', FAIL: '不合格', REVIEW: '待复判', UNDETERMINED: '未判定',
  false_call: '误报', real: '真缺陷', inconclusive: '不确定', judged_good: `${part}整体合格`, judged_bad: `${part}整体不合格`, escape: '漏检', withdrawn: '已撤销',
  thisDefect: '仅此缺陷', hold: `扣留此${part}`, note: '备注', undo: '撤销', help: '全部按键', space: '空格',
  defects: `此${part}的缺陷`, noDefects: '此图像没有报出缺陷。', defect: n => `缺陷 ${n}`,
  why: v => `为何判为“${v}”`, called: (fail, look) => `${fail} 处不合格，${look} 处待看`, unjudged: '模型未及时判定。',
  rejectAt: at => `${at} 起不合格`, reviewAt: at => `${at} 起复判`, neverFails: '不会自动判为不合格', score: '得分',
  size: '尺寸', code: '代码', severity: '严重度', of5: n => `${n} / 5`, region: '位置', serial: '序列号', lot: '批次', order: '工单', view: '视图', station: '工位',
  recipe: '配方', model: '模型', verdictAfter: '判定用时', of: '/', words: '已有判定', noSerial: '无序列号',
  seconds: n => `${n} 秒`, minutes: n => `${n} 分钟`, hours: n => `${n} 小时`, days: n => `${n} 天`,
  nodes: '节点', node: '节点', version: '版本', nodeWaiting: '等待的帧', nodeJudging: '处理中', nodeWait: '新帧等待时间', draining: '正在停止',
  live: '实时', away: '无响应', notReady: '未在判定', theme: '深色或浅色', language: 'English', who: '由谁判定？', whoWhy: '您的姓名或工号会随每次判定一起记录。每班只询问一次。', name: '姓名或工号', begin: '开始', change: '更换判定人',
  login: '登录', logout: '退出登录', userName: '用户名', password: '密码', loginWhy: '此节点需要知道您是谁。账户由节点负责人创建。', wrongPassword: '用户名或密码错误。',
  loggedIn: lines => (lines ? `您已登录，产线：${lines}。` : '您已登录，可查看所有产线。'),
  loading: '正在加载…',
  idle: '没有待判定的工件', idleNext: '所有工件都已判定。新到的工件会自动出现在这里。',
  pending: '图像正在写入', pendingNext: '写完后会自动显示。',
  shed: '图像已按规则删除', shedNext: `节点只按规则保留图像。请查看实物，然后对此${part}作整体判定。`,
  lost: '图像丢失', lostNext: '节点找不到这幅图像。请查看实物，并通知节点负责人。',
  unreadable: '图像无法显示', unreadableNext: '将自动重新获取。若仍未显示，请查看实物。',
  awayLong: since => `节点自 ${since} 起没有响应。`, awayNext: '您的判定已保留，节点恢复后会自动发送。若长时间无响应，请通知负责人。',
  notReadyLong: '节点目前不在判定。', notReadyNext: '请通知工程师。已在这里的工件仍可判定。',
  refused: n => `${n} 次判定未能记录：`, again: '重新发送', drop: '放弃', tryAgain: '重试',
  tooSoon: '未记录：图像刚刚出现或尚未显示。请查看后再按。',
  tooFast: '未记录：按键过快。请一次只按一个键。',
  notDrawn: `未记录：没有此缺陷的图像。请查看实物，然后对此${part}作整体判定。`,
  unknownSerial: code => `已扫描 ${code}：没有此序列号的工件。未作任何判定。`,
  scanFailed: code => `已扫描 ${code}：节点没有响应。请稍后重新扫描。`,
  stale: `此${part}的状态已变化`, staleNext: `您的判定基于较早的状态，未被记录。请查看此${part}并重新判定。`,
  yours: '您的判定', lookAgain: '重新查看', overrule: '要推翻他人的判定吗？', keepTheirs: '保留原判定', recordMine: '推翻',
  unsent: n => `您有 ${n} 次判定尚未记录。它们保留在此浏览器中，在您回来之前不会生效。仍要离开吗？`,
  ofOther: (n, who) => `${who} 有 ${n} 次判定尚未记录，将在 ${who} 再次使用此浏览器时发送。`,
  stay: '留下', logoutFailed: '节点没有响应，您仍处于登录状态。请重试。',
  noHeatmap: `此${part}没有热图。`,
  ahead: '节点尚未记录您前面的判定，请稍候。', noCall: `此处没有报出缺陷：请对此${part}作整体判定，或按 S 扣留。`, nothingToUndo: '没有可撤销的判定。', name_: '请先说明由谁判定。',
  samePlace: '最近各件的同一位置', calledThere: (n, of) => `${of} 件中有 ${n} 件报出。` + (n > 1 ? `反复出现：请检查产线，而不仅是此${part}。` : ''), calledToo: '报出', clean: '无', ofSerial: '此序列号的先前结果和其他视图',
  draw: '请框出漏检的缺陷。Esc 离开。', noPicture: `没有可框选的图像：请对此${part}作整体判定。`, whatIsIt: '漏检的是什么？', otherClass: '其他', map: '缩略图：点按即可查看该处', kMissed: '框出漏检的缺陷',
  stillOpen: `缺陷均已排除，但原判定仍然有效：请对此${part}作整体判定。`, noteFor: '给下一次判定的备注', noteHow: '回车保留，Esc 离开。', keep: '保留', close: '关闭',
  brightness: '亮度', contrast: '对比度', invert: '反相', reset: '还原', sending: n => `${n} 次发送中`,
  keysDecide: '判定', keysMove: '移动', keysSee: '查看', kNumber: '按编号选缺陷', kDefects: '上一处、下一处缺陷', kBoards: '上一件、下一件', kReference: '按住：原位显示标准图', kBoxes: '框、热图', kZoom: '放大、缩小', kWhole: '全图，再按回到缺陷', kPixels: '原始像素', kLight: '亮度、对比度、反相', kUndo: '撤销，可多次', kNote: '给下一次判定的备注', kHold: `不确定：扣留此${part}`,

  listsName: '列表', lists: { queue: '待判', held: '已扣留', results: '全部' }, newestFirst: '条结果，最新在前', loadMore: '加载更多', link: `此${part}的链接`,
  findSerial: '输入或扫描序列号', filter: '筛选', apply: '应用', remove: name => `移除筛选：${name}`,
  area: '区域', line: '产线', class: '类别', day: '日期', from: '起', to: '止', time: '时间', verdict: '结论', decision: '复判结果',
  decisions: { undecided: '未复判', real: '真缺陷', false_call: '误报', escape: '漏检', any: '已复判' },
  noMatch: '没有符合条件的工件', noMatchNext: '请修改或移除筛选条件。', noMatchYet: '尚未搜索全部结果。', searchAll: '在全部结果中搜索',
  badLink: '无法打开此链接', readOnly: '您的账户只能查看，不能判定。',
  claimedBy: who => `${who} 正在复判此${part}。`, allTaken: '其余工件正由他人复判',
  allTakenNext: who => `最后几件正由 ${who} 处理。您仍可从列表中打开。`,
  heldBy: (who, note) => `由 ${who} 扣留${note && `：“${note}”`}。对此${part}作整体判定后即解除扣留。`,
  noneHeld: '没有被扣留的工件', noneHeldNext: '操作员不确定的工件会连同备注显示在这里。',
  superseded: '已重检', supersededLong: `此${part}已重新检测。以后一次为准，本次无需判定。`,
  frozen: `相机画面冻结，不能凭此图像判为合格。请检查相机，然后重新检测此${part}。`,

  goodImage: '图像合格',
  standing: ({ kind, run, view }) => {
    const what = { FINDING_KIND_HELD: '已被扣留', FINDING_KIND_BAD: '被判为不良' }[kind] ?? '有缺陷'
    return `此${part}不能放行：第 ${run} 次检测${view && `（${view}）`}${what}。`
  },
  openRun: run => `查看第 ${run} 次检测`,
  partUnknown: `无法加载此${part}的其他检测记录，其中可能有不能放行的原因。`,
  measureAgain: `维修已记录。请重新检测此${part}。`,
  repairs: '维修记录',
  recordRepair: '记录维修',
  recordAnother: '再记录一次维修',
  repairOf: serial => `${serial} 的维修`,
  repairMeans: who => `维修人：${who}。请在维修完成后记录，然后重新检测此${part}。`,
  repairCode: '维修代码',
  repairRefused: why => `未记录：${why}`,
  repairUnconfirmed: '节点没有确认此次维修。请再按一次“记录”，不会重复记录。',

  grid: '网格', openPart: '打开大图', selectShown: n => `选择已显示的（${n}）`, selectAll: '全选', selectNone: '清除', selected: n => `已选 ${n} 件`,
  bulk: { judged_good: '良品', judged_bad: '不良品', inconclusive: '扣留' }, bulkTitle: (kind, n) => `${kind}：${n} 件`, inBulk: '批量判定',
  bulkMeans: '此操作决定每件的结论，可一次全部撤销。模型不会从中学习。', record: '记录', cancel: '取消', reason: '理由（必填）',
  notShown: n => `其中 ${n} 件尚未向您显示。`, notShownEngineer: '请填写未经查看即放行的理由。',
  notShownOperator: '请先滚动查看，或请工程师处理。没有报出缺陷或另有原因被拦下的工件须逐件打开。',
  bulkFailed: '可能只记录了一部分。请重试，或关闭后撤销。',
  bulkDone: (n, skipped) => `已记录 ${n} 件。` + (skipped ? `跳过 ${skipped} 件：状态已变化、已确认有缺陷、从未收到图像、相机画面冻结，或被他人扣留（需工程师填写理由）。` : ''),
  bulkUndoing: '正在撤销批量判定…', bulkUndone: n => `已撤销 ${n} 件的批量判定。`,
  undoFailed: '批量判定尚未完全撤销：节点没有确认。请再次撤销。', undoSingle: '您上一次是单件判定。请退出网格后撤销。',

  lastGood: `最近通过的${part}`, typical: `典型合格${part}`, strength: '热图强度', forEngineers: '供工程师查看的详情',
  lighting: '光照与示教时不同。若反复出现，请通知工程师。', checkPart: `请人工检查此${part}。若反复出现，请通知工程师。`,
  causes: {
    none: '模型未发现缺陷。', quality: '图像的亮度、清晰度或尺寸不符合要求。', frozen: '相机重复发送了同一幅图像。',
    position: `${part}不在正常位置。`, image: '没有收到可用的图像。', setup: '工位尚未针对此产品设置。', other: '检测未能完成。',
  },
})

export type Language = 'en' | 'zh'

/** The texts for a recipe's noun. One in another language is not used: it would stand in the middle of a sentence. */
export function textsFor(language: Language, noun: Record<string, string> = {}): Text {
  const own = Object.entries(noun).find(([tag]) => tag.toLowerCase().startsWith(language))?.[1]
  return language === 'zh' ? zh(own || '工件') : en(own || 'part')
}

export const texts: Record<Language, Text> = { en: textsFor('en'), zh: textsFor('zh') }

/** By inspection.Reason. */
const causes: Record<string, keyof Text['causes'] | 'late'> = {
  IMAGE_LIMITS: 'quality', REPEATED_IMAGE: 'frozen', ALIGNMENT: 'position', IMAGE: 'image', IMAGE_TOO_LARGE: 'image', SOURCE_GAP: 'image',
  REFERENCE: 'setup', UNKNOWN_CLASS: 'setup', UNKNOWN_RECIPE: 'setup', CHANGEOVER: 'setup', MODEL_NOT_READY: 'setup', DEADLINE: 'late', OVERLOADED: 'late',
}

/** Explains the verdict of a result without called defects to an operator. */
export function causeOf(r: Result, t: Text): string {
  const evidence = [...r.judgements.filter(j => j.role !== 'ROLE_SHADOW'), ...r.announced], stop = evidence.find(e => e.verdict !== 'VERDICT_PASS')
  if (evidence.length && !stop) return t.causes.none
  const cause = causes[stop?.reason ?? ''] ?? 'other'
  return `${cause === 'late' ? t.unjudged : t.causes[cause]} ${t.checkPart}`
}

/** An RFC 3339 time in the browser's zone. */
export const localTime = (at: string, language: Language) =>
  new Date(at).toLocaleString(language === 'zh' ? 'zh-CN' : 'en-GB', { dateStyle: 'medium', timeStyle: 'short' })

/** What people call a class: the recipe's label in this language, else in English, else the model's own. */
export function label(labels: Record<string, string> | undefined, language: Language, name: string): string {
  const tags = Object.keys(labels ?? {})
  const tag = tags.find(t => t.toLowerCase().startsWith(language)) ?? tags.find(t => t.toLowerCase().startsWith('en'))
  return (tag && labels?.[tag]) || name
}

/** How long a board has waited, in the largest unit that fits. */
export function age(milliseconds: number, t: Text): string {
  const s = Math.max(0, Math.round(milliseconds / 1000))
  return s < 60 ? t.seconds(s) : s < 3600 ? t.minutes(Math.floor(s / 60)) : s < 86400 ? t.hours(Math.floor(s / 3600)) : t.days(Math.floor(s / 86400))
}
