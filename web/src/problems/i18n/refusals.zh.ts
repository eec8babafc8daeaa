import type { refusals as en } from './refusals.en.ts'
import type { Params } from './sentences.ts'

const withOrigin = (sentence: string) => (p: Params) =>
  'origin_station' in p
    ? `${sentence}此问题来自工位 ${p.origin_station}（产品 ${p.origin_recipe}）。`
    : sentence

export const refusals: typeof en = {
  PART_IN_SETUP: '工位处于调试模式。请投入生产后重新检测。',
  PART_NOT_INSPECTED: '此工件未在该工位检测。请进行检测，或核对序列号。',
  PART_IS_CHALLENGE: '这是点检件。请将其从产线取下。',
  PART_STATION_STOPPED: '工位现在或当时因点检而停止。请在点检通过后重新检测。',
  PART_SUSPECT: withOrigin('检测过此工件的工位随后点检未通过。需由工程师扣留或放行此工件。'),
  PART_BEFORE_RESTORE: '此后恢复过备份，较新的结果可能已丢失。请重新检测。',
  PART_SERIAL_REPEATED: (p) => `几分钟内有多个工件使用序列号 ${p.serial}。请检查读码器。`,
  PART_OTHER_PRODUCT: (p) => `序列号 ${p.serial} 已属于其他产品的工件。请检查工件上的码。`,
  PART_MIXED: '同一次检测读到了两个序列号，图像可能来自两个工件。请重新检测。',
  PART_RUN_REPLACED: '此工件已重新检测，以较晚的一次为准。',
  PART_TOO_OLD: '检测时间早于产线的要求。请重新检测。',
  PART_WRONG_RECIPE: '此工件是按其他产品检测的。请选择正确的产品后重新检测。',
  PART_DEFECTIVE: withOrigin('此工件有未处理的缺陷。请复判，或记录维修后重新检测。'),
  PART_HELD: withOrigin('此工件已被扣留，等待人工判定。'),
  PART_JUDGED_BAD: withOrigin('此工件已被人工判为不良。请记录维修后重新检测。'),
  PART_REPAIRED: withOrigin('维修已记录。请在发现缺陷的工位按同一产品重新检测。'),
  PART_FAILED_IN_SETUP: '上次检测之后，此工件在调试模式下出现了缺陷。请重新检测。',
  PART_NOT_JUDGED: '有图像无法判定此工件合格。请排除原因后重新检测。',
  PART_INCOMPLETE: (p) =>
    'views' in p ? `缺少视图：${p.views}。请等待，或重新检测。` : '尚有视图未判定。',
  PART_SERIAL_UNREAD: '未读到工件上的码。请检查读码器后重新检测。',
  PART_IN_CONTAINMENT: '围堵仍在检查此工件。请等待其完成。',
  PART_REQUESTED_AGAIN: 'PLC 已再次请求检测此工件。请等待新的结果。',
  PART_RECORD_LOST: '数据库丢失了此工件的一条记录。请检查工件，记为维修后重新检测。',
  PART_NODE_CUT_OFF: '某个节点可能有尚未写入数据库的新结果。请启动该节点，或检查其网络。',
  PART_OUTDATED: '判定此工件时所用的设置已被替换。请重新检测。',
  PART_REQUEST_PENDING: '此工件的一个请求尚未记录。请等待，或重新检测。',
  PART_IMAGE_PENDING: '此工件的一幅图像尚未记录。请等待，或一分钟后重新检测。',
  PART_UNCHECKED: '联锁未能完成全部检查。请重试。',
}
