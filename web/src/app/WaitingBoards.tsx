import { useStation } from './context.ts'
import { go } from './route.ts'

const en = {
  waits: (serial: string, at: string) => `Board ${serial} is waiting at ${at}.`,
  open: 'Show board',
  confirm: 'After taking it out, run:',
  why: {
    NO_IMAGE: 'An image is missing. Check the cameras, and trigger them.',
    REVIEW: 'It needs your decision.',
    WRONG_SIDE: 'The wrong side is up. Take it out and feed it again.',
    GOOD_ONLY: 'It failed, and the next machine takes good boards only. Review it, or take it out.',
    FAILED_ONLY: 'It is good, and the next machine takes failed boards only. Check that machine.',
    TRANSPORT: 'Its transport broke off. Check the conveyor.',
  } as Record<string, string | undefined>,
}

const zh: typeof en = {
  waits: (serial, at) => `板 ${serial} 正在 ${at} 等待。`,
  open: '查看此板',
  confirm: '取出后请运行：',
  why: {
    NO_IMAGE: '缺少图像。请检查相机并触发拍照。',
    REVIEW: '需要人工复判。',
    WRONG_SIDE: '板面朝向错误。请取出后重新投板。',
    GOOD_ONLY: '此板不良，而下游设备只接收良品。请复判或取出。',
    FAILED_ONLY: '此板为良品，而下游设备只接收不良品。请检查下游设备。',
    TRANSPORT: '传送中断。请检查轨道。',
  },
}

/** The remedy that a machine names, and a hop does not. */
const removal = 'assay hermes remove'

/** The boards that block a line. A reason without a text of its own shows the node's message. */
export function WaitingBoards() {
  const { s, language } = useStation()
  const t = language === 'zh' ? zh : en
  if (s.awaySince) return null
  return s.ready?.waiting?.map((b) => (
    <p key={`${b.line}/${b.station}`} title={b.detail}>
      <b>{t.waits(b.serial, `${b.line}/${b.station}`)}</b> {t.why[b.reason] ?? b.detail}{' '}
      {b.detail.includes(removal) && (
        <>
          {t.confirm} <code>{removal}</code>
        </>
      )}
      {['REVIEW', 'GOOD_ONLY', 'INTERLOCK'].includes(b.reason) && (
        <button
          className="plain"
          onClick={(e) => {
            e.currentTarget.blur()
            go('results', { serial: b.serial })
          }}
        >
          {t.open}
        </button>
      )}
    </p>
  ))
}
