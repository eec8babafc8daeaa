import { useEffect, useState } from 'react'
import { toBoard, type Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Mark } from '../ui/badges.tsx'
import { before, ofSerial } from '../api/client.ts'
import { places } from './locations.ts'
import { Crop } from '../review/QueueList.tsx'
import type { Box, Result } from '../wire.ts'

/** Who decides at once needs no other boards, and the node is spared them. Milliseconds. */
const hesitates = 400

/** The same place on the last boards, and what else is known of this serial. */
export function Places({ board, box }: { board: Board; box?: Box }) {
  const { t } = useStation()
  const [found, setFound] = useState<{ of: string; last: Result[]; own: Result[] }>()
  useEffect(() => {
    const gone = new AbortController()
    const wait = setTimeout(() => {
      Promise.all([before(board.result, gone.signal), ofSerial(board.result, gone.signal)]).then(
        ([last, own]) => setFound({ of: board.id, last, own }),
        () => {
          /* the banner tells when the node is away */
        },
      )
    }, hesitates)
    return () => {
      clearTimeout(wait)
      gone.abort()
    }
  }, [board.id])
  if (found?.of !== board.id) return null
  const last = box ? places(board.result, box, found.last) : []
  const again = last.filter((p) => p.called).length
  return (
    <>
      {last.length > 0 && (
        <section>
          <h2>{t.samePlace}</h2>
          <p className={again > 1 ? 'again' : ''}>{t.calledThere(again, last.length)}</p>
          <ul className="places">
            {last.map((p) => (
              <li key={p.board.id} title={p.board.result.frame?.serial}>
                <Crop board={p.board} box={p.box} />
                <Mark verdict={p.called ? 'FAIL' : 'PASS'}>{p.called ? t.calledToo : t.clean}</Mark>
              </li>
            ))}
          </ul>
        </section>
      )}
      {found.own.length > 0 && (
        <section>
          <h2>{t.ofSerial}</h2>
          <ul className="places">
            {found.own.map((r) => (
              <Own key={r.id} result={r} board={board} box={box} />
            ))}
          </ul>
        </section>
      )}
    </>
  )
}

/** An earlier run shows the place, another view all that it has. */
function Own({ result, board, box }: { result: Result; board: Board; box?: Box }) {
  const { language } = useStation()
  const [same] = box ? places(board.result, box, [result]) : []
  const other = same?.board ?? toBoard(result)
  const at = new Date(result.received ?? '').toLocaleTimeString(
    language === 'zh' ? 'zh-CN' : 'en-GB',
    { hour: '2-digit', minute: '2-digit' },
  )
  return (
    <li>
      <Crop board={other} box={same?.box} />
      <Mark verdict={other.verdict} />
      <span className="dim">
        {result.frame?.view} {at}
      </span>
    </li>
  )
}
