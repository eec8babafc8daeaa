import { Check, Maximize2 } from 'lucide-react'
import { useEffect, useRef, useState } from 'react'
import type { Board, Call } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Crop, State } from '../review/QueueList.tsx'
import { go, href } from '../app/route.ts'
import { dwell } from '../state/display.ts'
import { usePendingImage } from '../viewer/useImage.ts'
import { mostTiles, tileKey } from './selection.ts'

interface Props {
  board: Board
  span: number
  selected: boolean
  /** Absent: it cannot be selected, and a click opens it. */
  onToggle?(range: boolean): void
  onSeen(tile: string): void
}

/** One result with all its defects: a bulk decision is about whole parts. */
export function Card({ board, span, selected, onToggle, onSeen }: Props) {
  const {
    t,
    s: { scope },
    station,
  } = useStation()
  usePendingImage(board)
  const serial = board.result.frame?.serial || t.noSerial,
    note = station.said(board).whole?.comment,
    single = { ...scope.filter, id: board.id }
  const calls = board.calls.length ? board.calls.slice(0, mostTiles) : [undefined]
  return (
    <div
      className={scope.list === 'results' || station.waits(board) ? 'partcard' : 'partcard done'}
      style={{ gridColumn: `span ${span}` }}
    >
      <button
        aria-label={serial}
        aria-pressed={onToggle && selected}
        style={{ gridTemplateColumns: `repeat(${span}, minmax(0, 1fr))` }}
        onClick={(e) => (onToggle ? onToggle(e.shiftKey) : go(scope.list, single))}
      >
        {calls.map((c, i) => {
          const key = tileKey(board.id, board.result.revision, i)
          return <Tile key={key} board={board} call={c} onSeen={() => onSeen(key)} />
        })}
        {onToggle && <i className="picked">{selected && <Check size={16} strokeWidth={3} />}</i>}
      </button>
      <a href={href(scope.list, single)} title={t.openPart}>
        <span className="s serial">
          <span>
            <bdi>{serial}</bdi>
          </span>
          {board.calls.length > mostTiles && <b>{`+${board.calls.length - mostTiles}`}</b>}
        </span>
        <span className="l">
          <State board={board} />
          <Maximize2 className="end" size={14} />
        </span>
        {note && <q>{note}</q>}
      </a>
    </div>
  )
}

function Tile({ board, call, onSeen }: { board: Board; call?: Call; onSeen(): void }) {
  const { t, name } = useStation(),
    element = useRef<HTMLSpanElement>(null),
    [loaded, setLoaded] = useState(false)
  useEffect(() => {
    if (!loaded) return
    let timer: ReturnType<typeof setTimeout>
    // Neither a hidden tab nor the cards behind a dialog count.
    const look = () => {
      timer = setTimeout(
        () => (document.hidden || document.querySelector('dialog:modal') ? look() : onSeen()),
        dwell,
      )
    }
    const threshold = 0.8,
      watch = new IntersectionObserver(
        (changes) => {
          clearTimeout(timer)
          if (changes.at(-1)!.intersectionRatio >= threshold) look()
        },
        { threshold },
      )
    watch.observe(element.current!)
    return () => {
      watch.disconnect()
      clearTimeout(timer)
    }
  }, [loaded])
  return (
    <span ref={element}>
      <Crop board={board} box={call?.box} width={256} onLoad={() => setLoaded(true)} />
      <span className="l">
        <span>{call ? name(board, call.class) : t.whole}</span>
        <span className="end">{call?.score.toFixed(2)}</span>
      </span>
    </span>
  )
}
