// What the page says, in both languages. The type makes a missing sentence a fault of the build.
const en = {
  title: 'Review', left: 'left', decided: (n: number) => `${n} decided`, queue: 'Waiting, oldest first', arrived: (n: number) => `${n} new`,
  board: 'This board', reference: 'Reference', noReference: 'This recipe has no reference image.', aligned: 'aligned', difference: 'Difference',
  boxes: 'Boxes', heatmap: 'Heatmap', blink: 'Reference here', light: 'Light', whole: 'Whole', pixels: '1:1', closer: 'Closer', wider: 'Wider',
  PASS: 'Pass', FAIL: 'Fail', REVIEW: 'Review', UNDETERMINED: 'Not judged',
  false_call: 'False call', real: 'Real defect', inconclusive: 'Unsure', judged_good: 'Whole board good', judged_bad: 'Whole board bad', escape: 'Missed defect', withdrawn: 'Taken back',
  thisDefect: 'this defect', hold: 'hold the board', note: 'Note', undo: 'Undo', help: 'All keys', space: 'Space',
  defects: 'Defects of this board', noDefects: 'No defect is called on this board.', defect: (n: number) => `Defect ${n}`,
  why: (verdict: string) => `Why the verdict was “${verdict}”`, called: (fail: number, look: number) => `${fail} to fail, ${look} to look at`, unjudged: 'No model judged it in time.',
  rejectAt: (at: string) => `fail from ${at}`, reviewAt: (at: string) => `look from ${at}`, neverFails: 'never fails by itself', score: 'Score',
  size: 'Size', code: 'Code', severity: 'Severity', of5: (n: number) => `${n} of 5`, region: 'Place', serial: 'Serial', lot: 'Lot', order: 'Work order', view: 'View', station: 'Station',
  recipe: 'Recipe', model: 'Model', verdictAfter: 'Verdict after', of: 'of', words: 'Decisions so far', board_: 'Board', noSerial: 'without serial',
  seconds: (n: number) => `${n} s`, minutes: (n: number) => `${n} min`, hours: (n: number) => `${n} h`, days: (n: number) => `${n} d`,
  nodes: 'Nodes', node: 'Node', version: 'Version', nodeWaiting: 'Frames that wait', nodeJudging: 'In flight', nodeWait: 'Wait of a new one', draining: 'stopping',
  live: 'Live', away: 'No answer', notReady: 'Not judging', theme: 'Dark or light', language: '中文', who: 'Who decides?', whoWhy: 'Your name or badge is recorded with every decision. You are asked once a shift.', name: 'Name or badge', begin: 'Begin', change: 'Change who decides',
  login: 'Log in', logout: 'Log out', userName: 'Name', password: 'Password', loginWhy: 'This node requires a login. Its administrator creates accounts.', wrongPassword: 'Name or password is wrong.',
  loggedIn: (lines: string) => (lines ? `You are logged in for ${lines}.` : 'You are logged in for all lines.'),
  loading: 'Fetching the boards that wait…',
  idle: 'Nothing to decide', idleNext: 'Every board is decided. New ones appear here by themselves.',
  pending: 'The image is still being written', pendingNext: 'It appears here by itself.',
  shed: 'The image was deleted', shedNext: 'The node keeps images only as long as its rules say. Look at the part itself, then judge the whole board.',
  lost: 'The image is lost', lostNext: 'The node had it and cannot find it. Look at the part itself, and notify the administrator.',
  unreadable: 'The image cannot be shown', unreadableNext: 'The browser could not read it. Try again, or look at the part itself.',
  awayLong: (since: string) => `The node has not answered since ${since}.`, awayNext: 'What you say is kept and sent when it is back. If it stays away, tell whoever looks after it.',
  notReadyLong: 'The node does not judge at present:', notReadyNext: 'Boards that are here can be decided.',
  refused: (n: number) => (n === 1 ? 'One decision could not be recorded:' : `${n} decisions could not be recorded:`), again: 'Send again', drop: 'Drop it', tryAgain: 'Try again',
  tooSoon: 'Not recorded: the image was not on the screen yet. Look, then press again.',
  tooFast: 'Not recorded: the keys came too fast. Press one key at a time.',
  notDrawn: 'Not recorded: there is no image of this defect. Look at the part, then judge the whole board.',
  unknownSerial: (code: string) => `Scanned ${code}: no board has this serial. Nothing was decided.`,
  scanFailed: (code: string) => `Scanned ${code}: the node does not answer. Scan it again later.`,
  stale: 'This board has changed', staleNext: 'Your decision was made on an older state and is not recorded. Look at the board and decide again.',
  yours: 'Your decision', lookAgain: 'Look again', overrule: 'Overrule another person?', keepTheirs: 'Keep theirs', recordMine: 'Overrule',
  unsent: (n: number) => `Decisions not recorded yet: ${n}. They stay in this browser and do not count until you are back here. Leave anyway?`,
  ofOther: (n: number, who: string) => `Decisions by ${who} not recorded yet: ${n}. They are sent when ${who} is back at this browser.`,
  stay: 'Stay', logoutFailed: 'You are still logged in: the node does not answer. Try again.',
  noHeatmap: 'No heatmap was made for this board.',
  ahead: 'The node has not recorded your last decisions yet. Wait a moment.', noCall: 'No defect is called here: judge the whole board, or press S to hold it.', nothingToUndo: 'There is nothing to undo.', name_: 'Say first who decides.',
  samePlace: 'The same place on the last boards', calledThere: (n: number, of: number) => `Called on ${n} of ${of}.` + (n > 1 ? ' It comes back: look at the line, not only at the board.' : ''), calledToo: 'Called', clean: 'Clean', ofSerial: 'This serial before, and its other views',
  draw: 'Draw a box around the defect that was missed. Esc leaves.', noPicture: 'There is no image to draw on: judge the whole board.', whatIsIt: 'What was missed?', otherClass: 'Something else', map: 'Map of the board: press where to look', kMissed: 'Draw a defect that was missed',
  stillOpen: 'No defect is left, but the verdict stands: judge the whole board.', noteFor: 'A note for the next decision', noteHow: 'Enter keeps it, Esc leaves.', keep: 'Keep', close: 'Close',
  brightness: 'Brightness', contrast: 'Contrast', invert: 'Invert', reset: 'Reset', sending: (n: number) => `${n} on the way`,
  keysDecide: 'Decide', keysMove: 'Move', keysSee: 'See', kNumber: 'Defect by number', kDefects: 'Defect before, next', kBoards: 'Board before, next', kReference: 'Hold: the reference in place', kBoxes: 'Boxes, heatmap', kZoom: 'Closer, wider', kWhole: 'Whole board, and back to the defect', kPixels: 'One pixel to one', kLight: 'Brightness, contrast, invert', kUndo: 'Undo, as often as you like', kNote: 'A note for the next decision', kHold: 'Unsure: hold the board',
}

export type Text = typeof en

const zh: Text = {
  title: '复判', left: '待复判', decided: n => `已判 ${n} 次`, queue: '等待中，先到先判', arrived: n => `新到 ${n} 件`,
  board: '当前板', reference: '标准板', noReference: '此配方没有标准图像。', aligned: '已对齐', difference: '差异',
  boxes: '框', heatmap: '热图', blink: '原位标准板', light: '亮度', whole: '全图', pixels: '1:1', closer: '放大', wider: '缩小',
  PASS: '合格', FAIL: '不合格', REVIEW: '待复判', UNDETERMINED: '未判定',
  false_call: '误报', real: '真缺陷', inconclusive: '不确定', judged_good: '整板合格', judged_bad: '整板不合格', escape: '漏检', withdrawn: '已撤销',
  thisDefect: '仅此缺陷', hold: '扣留此板', note: '备注', undo: '撤销', help: '全部按键', space: '空格',
  defects: '此板的缺陷', noDefects: '此板没有报出缺陷。', defect: n => `缺陷 ${n}`,
  why: v => `为何判为“${v}”`, called: (fail, look) => `${fail} 处不合格，${look} 处待看`, unjudged: '模型未及时判定。',
  rejectAt: at => `${at} 起不合格`, reviewAt: at => `${at} 起复判`, neverFails: '不会自动判为不合格', score: '得分',
  size: '尺寸', code: '代码', severity: '严重度', of5: n => `${n} / 5`, region: '位置', serial: '序列号', lot: '批次', order: '工单', view: '视图', station: '工位',
  recipe: '配方', model: '模型', verdictAfter: '判定用时', of: '/', words: '已有判定', board_: '板', noSerial: '无序列号',
  seconds: n => `${n} 秒`, minutes: n => `${n} 分钟`, hours: n => `${n} 小时`, days: n => `${n} 天`,
  nodes: '节点', node: '节点', version: '版本', nodeWaiting: '等待的帧', nodeJudging: '处理中', nodeWait: '新帧等待时间', draining: '正在停止',
  live: '实时', away: '无响应', notReady: '未在判定', theme: '深色或浅色', language: 'English', who: '由谁判定？', whoWhy: '您的姓名或工号会随每次判定一起记录。每班只询问一次。', name: '姓名或工号', begin: '开始', change: '更换判定人',
  login: '登录', logout: '退出登录', userName: '用户名', password: '密码', loginWhy: '此节点需要知道您是谁。账户由节点负责人创建。', wrongPassword: '用户名或密码错误。',
  loggedIn: lines => (lines ? `您已登录，产线：${lines}。` : '您已登录，可查看所有产线。'),
  loading: '正在获取待复判的板…',
  idle: '没有待判定的板', idleNext: '所有板都已判定。新到的板会自动出现在这里。',
  pending: '图像正在写入', pendingNext: '写完后会自动显示。',
  shed: '图像已按规则删除', shedNext: '节点只按规则保留图像。请查看实物，然后判定整板。',
  lost: '图像丢失', lostNext: '节点找不到这幅图像。请查看实物，并通知节点负责人。',
  unreadable: '图像无法显示', unreadableNext: '浏览器无法读取。请重试，或查看实物。',
  awayLong: since => `节点自 ${since} 起没有响应。`, awayNext: '您的判定已保留，节点恢复后会自动发送。若长时间无响应，请通知负责人。',
  notReadyLong: '节点目前不在判定：', notReadyNext: '已在这里的板仍可判定。',
  refused: n => `${n} 次判定未能记录：`, again: '重新发送', drop: '放弃', tryAgain: '重试',
  tooSoon: '未记录：图像刚刚出现或尚未显示。请查看后再按。',
  tooFast: '未记录：按键过快。请一次只按一个键。',
  notDrawn: '未记录：没有此缺陷的图像。请查看实物，然后判定整板。',
  unknownSerial: code => `已扫描 ${code}：没有此序列号的板。未作任何判定。`,
  scanFailed: code => `已扫描 ${code}：节点没有响应。请稍后重新扫描。`,
  stale: '此板的状态已变化', staleNext: '您的判定基于较早的状态，未被记录。请查看此板并重新判定。',
  yours: '您的判定', lookAgain: '重新查看', overrule: '要推翻他人的判定吗？', keepTheirs: '保留原判定', recordMine: '推翻',
  unsent: n => `您有 ${n} 次判定尚未记录。它们保留在此浏览器中，在您回来之前不会生效。仍要离开吗？`,
  ofOther: (n, who) => `${who} 有 ${n} 次判定尚未记录，将在 ${who} 再次使用此浏览器时发送。`,
  stay: '留下', logoutFailed: '节点没有响应，您仍处于登录状态。请重试。',
  noHeatmap: '此板没有热图。',
  ahead: '节点尚未记录您前面的判定，请稍候。', noCall: '此处没有报出缺陷：请判定整板，或按 S 扣留。', nothingToUndo: '没有可撤销的判定。', name_: '请先说明由谁判定。',
  samePlace: '最近各板的同一位置', calledThere: (n, of) => `${of} 块中有 ${n} 块报出。` + (n > 1 ? '反复出现：请检查产线，而不仅是此板。' : ''), calledToo: '报出', clean: '无', ofSerial: '此序列号的先前结果和其他视图',
  draw: '请框出漏检的缺陷。Esc 离开。', noPicture: '没有可框选的图像：请判定整板。', whatIsIt: '漏检的是什么？', otherClass: '其他', map: '全板缩略图：点按即可查看该处', kMissed: '框出漏检的缺陷',
  stillOpen: '缺陷均已排除，但原判定仍然有效：请判定整板。', noteFor: '给下一次判定的备注', noteHow: '回车保留，Esc 离开。', keep: '保留', close: '关闭',
  brightness: '亮度', contrast: '对比度', invert: '反相', reset: '还原', sending: n => `${n} 次发送中`,
  keysDecide: '判定', keysMove: '移动', keysSee: '查看', kNumber: '按编号选缺陷', kDefects: '上一处、下一处缺陷', kBoards: '上一块、下一块板', kReference: '按住：原位显示标准板', kBoxes: '框、热图', kZoom: '放大、缩小', kWhole: '全图，再按回到缺陷', kPixels: '原始像素', kLight: '亮度、对比度、反相', kUndo: '撤销，可多次', kNote: '给下一次判定的备注', kHold: '不确定：扣留此板',
}

export type Language = 'en' | 'zh'
export const texts: Record<Language, Text> = { en, zh }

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
