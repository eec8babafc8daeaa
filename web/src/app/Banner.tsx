import { Advice } from '../ui/EngineerDetails.tsx'
import { useStation } from './context.ts'
import { StoppedStations } from './StoppedStations.tsx'
import { WaitingBoards } from './WaitingBoards.tsx'

/** What is wrong and what to do about it: a node that is away or does not judge, others whose boards are not here, words that it refused. */
export function Banner({ teaching }: { teaching: boolean }) {
  const { t, s, station, language } = useStation()
  const lines = []
  if (s.awaySince) {
    const since = new Date(s.awaySince).toLocaleTimeString(language === 'zh' ? 'zh-CN' : 'en-GB')
    lines.push(
      <p key="away">
        <b>{t.awayLong(since)}</b> {t.awayNext}{' '}
        <button className="plain" onClick={() => station.retry()}>
          {t.tryAgain}
        </button>
      </p>,
    )
  } else if (s.ready && !s.ready.ready && !teaching) {
    // no node judges before its first product
    lines.push(
      <div key="ready">
        <b>{t.notReadyLong}</b> {t.notReadyNext}
        <Advice lines={s.ready.reasons} />
      </div>,
    )
  }
  for (const who of new Set(s.ofOthers.map((o) => o.operator))) {
    lines.push(
      <p key={`of ${who}`}>
        {t.ofOther(s.ofOthers.filter((o) => o.operator === who).length, who)}
      </p>,
    )
  }
  if (s.refused.length) {
    lines.push(
      <div key="refused">
        <b>{t.refused(s.refused.length)}</b>
        <ul>
          {s.refused.map((r) => (
            <li key={r.id}>
              {t[r.words[0].kind]}: {r.refused}{' '}
              <button className="plain" onClick={() => station.drop(r.id)}>
                {t.drop}
              </button>
            </li>
          ))}
        </ul>
        <button className="plain" onClick={() => station.retry()}>
          {t.again}
        </button>
      </div>,
    )
  }
  return (
    <div className="banner" role="alert">
      {lines}
      <StoppedStations />
      <WaitingBoards />
    </div>
  )
}
