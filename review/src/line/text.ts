// The texts of the line view. The type makes a missing translation a build error.
import { useStation } from '../context.ts'
import { label } from '../text.ts'
import type { NamedRecipe } from './api.ts'

const en = {
  line: 'Line', station: 'Station', allStations: 'All stations', stations: 'Stations', print: 'Print', earlier: 'Earlier', later: 'Later',
  period: { shift: 'Shift', day: 'Day', week: '7 days' }, previous: { shift: 'last shift', day: 'day before', week: 'week before' },
  asOf: (time: string) => `as of ${time}`, stale: (why: string) => `The figures are not up to date: ${why}`,
  counting: 'Older results are still being counted. The figures may be incomplete.',
  nothing: 'No parts in this period.', noDefects: 'No defects in this period.', noImage: 'Image not kept', lastFrame: 'Last frame',
  earlierImage: 'earlier image', ago: (age: string) => `${age} ago`,
  rate: (n: string) => `${n} parts/min`, failed: (share: string) => `${share} failed`, p99: 'Answer, p99',
  ofBudget: (ms: string, budget: string) => `${ms} of ${budget} ms`,
  parts: 'Parts inspected', failedParts: (n: string) => `${n} failed`, firstPass: 'First-pass yield', ofFirstRuns: (n: string) => `of ${n} first runs`,
  retested: (n: string) => `, ${n} passed a retest without repair`,
  afterReview: 'Yield after review', notGood: 'undecided is no pass', undecidedParts: 'Undecided parts', neither: 'neither pass nor fail',
  waiting: 'Awaiting review', waitingFrames: 'frames, also failed ones',
  falseCallShare: 'False calls', ofDecided: (n: string) => `of ${n} decided calls`, missedDefects: 'Missed defects', escaped: (n: string) => `escaped parts: ${n}`,
  late: 'Late verdicts', ofFrames: (n: string) => `of ${n} frames`,
  by: { hour: 'By hour', lot: 'By lot' }, noLot: 'no lot', overall: (share: string) => `overall ${share}`, lastSamples: (n: number) => `the last ${n} samples`,
  pareto: 'Defects by class', otherClass: 'Other', real: 'real', falseCalls: 'false call', undecided: 'undecided', missed: 'missed',
  map: 'Where on the part', image: 'Station, recipe and view',
  control: 'Share of failed parts (p-chart)', centre: (share: string) => `centre ${share}`, limits: 'control limits', beyond: 'beyond the limits',
  ifFailed: 'if the undecided parts fail', some: (n: number, of: number) => `${n} of ${of}`,
}

const zh: typeof en = {
  line: '产线', station: '工位', allStations: '全部工位', stations: '各工位', print: '打印', earlier: '上一时段', later: '下一时段',
  period: { shift: '班次', day: '日', week: '7 天' }, previous: { shift: '上一班', day: '前一天', week: '前 7 天' },
  asOf: time => `截至 ${time}`, stale: why => `数据未更新：${why}`,
  counting: '正在统计较早的结果，数据可能不完整。',
  nothing: '此时段没有工件。', noDefects: '此时段没有缺陷。', noImage: '未保存图像', lastFrame: '最新一帧',
  earlierImage: '较早的图像', ago: age => `${age}前`,
  rate: n => `${n} 件/分钟`, failed: share => `${share} 不合格`, p99: '响应时间 p99',
  ofBudget: (ms, budget) => `${ms} / ${budget} ms`,
  parts: '检测件数', failedParts: n => `${n} 件不合格`, firstPass: '直通率', ofFirstRuns: n => `首次检测 ${n} 件`,
  retested: n => `，${n} 件未维修即复测通过`,
  afterReview: '复判后良率', notGood: '待定件不计为合格', undecidedParts: '待定件', neither: '尚无合格与否的结论',
  waiting: '等待复判', waitingFrames: '帧数，含不合格',
  falseCallShare: '误报率', ofDecided: n => `已复判 ${n} 处`, missedDefects: '漏检缺陷', escaped: n => `漏检工件：${n}`,
  late: '超时判定', ofFrames: n => `共 ${n} 帧`,
  by: { hour: '按小时', lot: '按批次' }, noLot: '无批次', overall: share => `总体 ${share}`, lastSamples: n => `最近 ${n} 组`,
  pareto: '各类缺陷', otherClass: '其他', real: '真缺陷', falseCalls: '误报', undecided: '待定', missed: '漏检',
  map: '缺陷位置', image: '工位、配方和视图',
  control: '不合格率（p 控制图）', centre: share => `中心线 ${share}`, limits: '控制限', beyond: '超出控制限',
  ifFailed: '若待定件均不合格', some: (n, of) => `${n} / ${of}`,
}

export const lineTexts = { en, zh }
export const useText = () => lineTexts[useStation().language]

/** Names a class by its label. Where recipes disagree on it, the model's name stays. */
export function useClassName(recipes: NamedRecipe[]) {
  const { language } = useStation()
  return (name = '') => {
    const labels = new Set(recipes.filter(r => Object.hasOwn(r.classes, name)).map(r => label(r.classes[name].labels, language, name)))
    return labels.size === 1 ? [...labels][0] : name || lineTexts[language].otherClass
  }
}
