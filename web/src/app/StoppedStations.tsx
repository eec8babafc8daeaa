import { Advice } from '../ui/EngineerDetails.tsx'
import { useStation } from './context.ts'

const en = {
  notReady: (at: string) => `Station ${at} is not ready.`,
  why: {
    CAMERA: 'A camera gives no images. Check its power and its cable, or notify an engineer.',
    RECIPE: 'Its recipe cannot be used. Notify an engineer.',
    NODE: 'Results cannot be recorded. Notify an engineer.',
  } as Record<string, string | undefined>,
}

const zh: typeof en = {
  notReady: (at) => `工位 ${at} 未就绪。`,
  why: {
    CAMERA: '有相机无法提供图像。请检查其电源和线缆，或通知工程师。',
    RECIPE: '其配方无法使用。请通知工程师。',
    NODE: '无法记录结果。请通知工程师。',
  },
}

/** The stations at which no part can pass now. While the node does not judge, its own banner says why. */
export function StoppedStations() {
  const { s, language } = useStation()
  const t = language === 'zh' ? zh : en
  if (s.awaySince || !s.ready?.ready) return null
  return s.ready.stoppedStations?.map((stopped) => {
    const at = `${stopped.line}/${stopped.station}`
    return (
      <div key={at}>
        <b>{t.notReady(at)}</b> {t.why[stopped.cause]}
        <Advice lines={[stopped.reason]} />
      </div>
    )
  })
}
