// The page's words, in the browser's language. Errors come from the agent, in English.
const en = {
  hint: 'Drag to set the focus region. Tap for true pixels.',
  trigger: 'Trigger', focus: 'Focus', reset: 'Reset peak', peak: 'Peak', share: percent => `${percent} % of peak`,
  exposure: 'Exposure', black: 'Clipped black', mean: 'Mean', white: 'Clipped white',
  verdicts: 'Last verdicts', noVerdict: 'None yet', rate: 'Frames/s', recorded: 'Recorded', lost: 'Lost',
  jobOrder: 'recipe of the job order', simulated: 'simulated',
  training: 'Training images', product: 'Product', count: 'Images', start: 'Save next', stop: 'Stop',
  goodOnly: 'Present only good parts, a different one for each image.', saved: (n, of) => `${n} of ${of} saved.`,
  live: 'Live', seconds: n => `${n} s old`, minutes: n => `${n} min old`,
  waiting: 'No image yet. A triggered camera waits for a part.', noImage: 'No image',
  noCamera: 'No camera is configured.',
  offline: 'The agent does not answer. Start it with "assay cameras run".',
  streaming: 'Streaming', connecting: 'Connecting', away: 'Away', failed: 'Failed', ended: 'Ended',
}

const zh = {
  hint: '拖动以设置对焦区域，点按查看原始像素。',
  trigger: '触发', focus: '清晰度', reset: '重置峰值', peak: '峰值', share: percent => `峰值的 ${percent}%`,
  exposure: '曝光', black: '欠曝像素', mean: '平均灰度', white: '过曝像素',
  verdicts: '最近判定', noVerdict: '暂无', rate: '帧/秒', recorded: '已记录', lost: '丢帧',
  jobOrder: '使用工单配方', simulated: '模拟',
  training: '训练图像', product: '产品', count: '张数', start: '开始保存', stop: '停止',
  goodOnly: '请只放良品，每张图像使用不同的工件。', saved: (n, of) => `已保存 ${n}/${of} 张。`,
  live: '实时', seconds: n => `${n} 秒前`, minutes: n => `${n} 分钟前`,
  waiting: '尚无图像。触发模式的相机正在等待工件。', noImage: '无图像',
  noCamera: '未配置相机。',
  offline: '采集程序无响应。请运行 "assay cameras run"。',
  streaming: '采集中', connecting: '连接中', away: '离线', failed: '故障', ended: '已结束',
}

export const language = navigator.language.startsWith('zh') ? 'zh-CN' : 'en'
export const text = language === 'en' ? en : zh
