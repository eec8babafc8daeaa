// The texts of the Thresholds tab. The type makes a missing translation a build error.
import { useStation } from '../context.ts'

const en = {
  title: 'Thresholds', recipe: 'Recipe', class: 'Class', last: 'Last parts', reload: 'Reload', wildcard: '* (classes without a rule)',
  noRecipe: 'Choose a recipe with a class that is not ignored.',
  basis: (revision: number, model: string, parts: number) => `Revision ${revision}, model ${model}, parts read: ${parts}.`,
  leftOut: (why: string[]) => `Left out: ${why.join(', ')}.`, notJudged: (n: number) => `${n} not judged`,
  otherModel: (n: number) => `${n} of another model version`, otherSettings: (n: number) => `${n} of another template, alignment or tiling`,
  scores: 'Scores by operator decision', noScore: (n: number) => `${n} without a score`,
  truth: { good: 'Good', defective: 'Defective', other_defect: 'Other defect', undecided: 'Undecided' },
  reviewAt: 'Review at', rejectAt: 'Reject at', reject: 'Reject automatically', reset: 'Reset',
  howTo: 'Drag a line, or use the arrow keys (with Shift: 0.001). Each row has its own scale.',
  floor: (at: number) => `Scores below ${at} (report_at) are not recorded.`,
  proposal: 'Proposal:', useProposal: 'Use the proposal', noProposal: 'No proposal yet: it needs 5 parts with a scored defect of this class.',
  wouldHave: (n: number) => `What would have happened to ${n} ${n === 1 ? 'part' : 'parts'}`, parts: 'Parts', current: 'Current', draft: 'New',
  figure: {
    pass: 'Passed', review: 'Called for review', fail: 'Rejected', unknown: 'Unknown: score not recorded', missed: 'Defective, missed',
    onlyByOthers: 'Defect missed, part called for another',
    falseCalls: 'Good, called', falseRejects: 'Good, rejected', saved: 'False calls saved', undecidedReleased: 'Undecided, no longer called',
  },
  onlyKnown: 'Only defects that operators found can count as missed. Undecided parts may have more.', more: (n: number) => `and ${n} more`,
  reason: 'Reason for the change', accept: (risks: string[]) => `I accept: ${risks.join('; ')}`, save: 'Save as a new revision', saving: 'Saving…',
  confirmedPasses: (score: string) => `a confirmed defect that scored ${score} is no longer called`,
  mayNot: (name: string) => `Only an engineer for all lines may save. In the recipe, class ${name} needs:`,
  savedOn: (nodes: string[]) => `Saved on ${nodes.join(', ')}.`, inForce: (revision: number) => `Revision ${revision} is in force.`,
  notInForce: 'It is not in force on this node yet: reload, or see “assay recipes”.', notSaved: 'Nothing was saved.',
  byHand: (file: string) => `To make the change by hand, write this in ${file || 'the recipe'}:`, history: 'Changes',
}

const zh: typeof en = {
  title: '阈值', recipe: '配方', class: '类别', last: '最近工件数', reload: '刷新', wildcard: '*（无单独规则的类别）',
  noRecipe: '请选择含有未忽略类别的配方。',
  basis: (revision, model, parts) => `修订版 ${revision}，模型 ${model}，已读取 ${parts} 件。`,
  leftOut: why => `未计入：${why.join('，')}。`, notJudged: n => `未判定 ${n} 件`,
  otherModel: n => `其他模型版本 ${n} 件`, otherSettings: n => `模板、对位或分块不同 ${n} 件`,
  scores: '按复判结果的得分分布', noScore: n => `${n} 件无得分`,
  truth: { good: '良品', defective: '不良', other_defect: '其他缺陷', undecided: '未复判' },
  reviewAt: '复判阈值', rejectAt: '拒收阈值', reject: '自动拒收', reset: '还原',
  howTo: '拖动阈值线，或使用方向键（按住 Shift：0.001）。各行纵轴比例独立。',
  floor: at => `低于 ${at}（report_at）的得分不记录。`,
  proposal: '建议值：', useProposal: '采用建议值', noProposal: '暂无建议值：需要 5 件带有此类缺陷得分的工件。',
  wouldHave: n => `${n} 件工件的模拟结果`, parts: '工件', current: '当前', draft: '调整后',
  figure: {
    pass: '通过', review: '送复判', fail: '拒收', unknown: '未知：得分未记录', missed: '不良漏检',
    onlyByOthers: '此类缺陷漏检，因其他缺陷报出',
    falseCalls: '良品误报', falseRejects: '良品误拒', saved: '减少的误报', undecidedReleased: '未复判且不再报出',
  },
  onlyKnown: '漏检只统计复判员发现的缺陷。未复判的工件中可能还有缺陷。', more: n => `另有 ${n} 件`,
  reason: '修改原因', accept: risks => `我接受：${risks.join('；')}`, save: '保存为新修订版', saving: '正在保存…',
  confirmedPasses: score => `得分为 ${score} 的已确认缺陷将不再报出`,
  mayNot: name => `只有不限产线的工程师可以保存。配方中类别 ${name} 应写为：`,
  savedOn: nodes => `已保存到 ${nodes.join('、')}。`, inForce: revision => `修订版 ${revision} 已生效。`,
  notInForce: '本节点尚未生效：请刷新，或查看“assay recipes”。', notSaved: '未保存任何内容。',
  byHand: file => `如需手动修改，请在 ${file || '配方'} 中写入：`, history: '修改记录',
}

export const thresholdTexts = { en, zh }

export const useText = () => thresholdTexts[useStation().language]
