import { Check, Maximize2 } from 'lucide-react'
import { useEffect, useRef, useState } from 'react'
import { useApp } from '../app/context.ts'
import { href, navigate } from '../app/route.ts'
import { ItemStatus } from '../review/QueueList.tsx'
import { useCurrentStop } from '../review/useCurrentStop.ts'
import { minViewingTime } from '../state/display.ts'
import type { CalledDefect, ReviewItem } from '../state/item.ts'
import { kindOf } from '../state/kind.ts'
import { stopOf } from '../state/stop.ts'
import { findOpenDialog } from '../ui/Dialog.tsx'
import { markStopped, StopLine } from '../ui/stops.tsx'
import { Thumbnail } from '../ui/Thumbnail.tsx'
import { usePendingImage } from '../viewer/useImage.ts'
import { maxTiles, tileKey } from './selection.ts'

interface Props {
  item: ReviewItem
  span: number
  selected: boolean
  /** Absent: it cannot be selected, and a click opens it. */
  onToggle?(range: boolean): void
  onSeen(tile: string): void
}

/** One result with all its defects: a bulk decision is about whole parts. */
export function PartCard({ item, span, selected, onToggle, onSeen }: Props) {
  const { t, snapshot, store } = useApp()
  const { scope } = snapshot
  usePendingImage(item)
  useCurrentStop(item.id)
  const stop = stopOf(item.result)
  const serial = item.result.frame?.serial || t.noSerial
  const note = store.decisionsOf(item).whole?.comment
  const singleViewParams = { ...scope.filter, id: item.id }
  const isDone = scope.list !== 'results' && !store.needsReview(item)
  const defects = item.defects.length ? item.defects.slice(0, maxTiles) : [undefined]
  return (
    <div
      className={isDone ? 'part-card done' : 'part-card'}
      style={{ gridColumn: `span ${span}` }}
      {...markStopped(stop)}
    >
      <button
        aria-pressed={onToggle && selected}
        style={{ gridTemplateColumns: `repeat(${span}, minmax(0, 1fr))` }}
        onClick={(event) =>
          onToggle ? onToggle(event.shiftKey) : navigate(scope.list, singleViewParams)
        }
      >
        <span className="visually-hidden">{serial}</span>
        {defects.map((defect, i) => {
          const key = tileKey(item.id, item.result.revision, i)
          return <Tile key={key} item={item} defect={defect} onSeen={() => onSeen(key)} />
        })}
        {onToggle && (
          <i className="selection-mark">{selected && <Check size={16} strokeWidth={3} />}</i>
        )}
      </button>
      <a href={href(scope.list, singleViewParams)} title={t.openPart}>
        <span className="item-title serial">
          <span>
            <bdi>{serial}</bdi>
          </span>
          {item.defects.length > maxTiles && <b>{`+${item.defects.length - maxTiles}`}</b>}
        </span>
        <span className="item-row">
          <ItemStatus item={item} />
          <Maximize2 className="end" size={14} />
        </span>
        <StopLine stop={stop} />
        {note && <q>{note}</q>}
      </a>
    </div>
  )
}

function Tile({
  item,
  defect,
  onSeen,
}: {
  item: ReviewItem
  defect?: CalledDefect
  onSeen(): void
}) {
  const { store, t, classLabel } = useApp()
  const element = useRef<HTMLSpanElement>(null)
  const [loaded, setLoaded] = useState(false)
  useEffect(() => {
    if (!loaded) return
    let timer: ReturnType<typeof setTimeout>
    // Neither a hidden tab nor the cards behind a dialog count.
    const startTimer = () => {
      timer = setTimeout(
        () => (document.hidden || findOpenDialog() ? startTimer() : onSeen()),
        minViewingTime,
      )
    }
    const threshold = 0.8
    const observer = new IntersectionObserver(
      (changes) => {
        clearTimeout(timer)
        if (changes.at(-1)!.intersectionRatio >= threshold) startTimer()
      },
      { threshold },
    )
    observer.observe(element.current!)
    return () => {
      observer.disconnect()
      clearTimeout(timer)
    }
  }, [loaded])
  const named = defect && store.decisionsOf(item).defects[item.defects.indexOf(defect)]?.class
  return (
    <span ref={element}>
      <Thumbnail item={item} box={defect?.box} width={256} onLoad={() => setLoaded(true)} />
      <span className="item-row">
        <span>
          {defect ? classLabel(item, named || kindOf(defect), defect.tool) : t.wholeImage}
        </span>
        <span className="end">
          {defect?.hasScore ? defect.score.toFixed(2) : defect?.value?.number}
        </span>
      </span>
    </span>
  )
}
