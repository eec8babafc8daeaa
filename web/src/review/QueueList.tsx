import { ArrowDown, Eye } from 'lucide-react'
import { useEffect, useRef } from 'react'
import { VList, type VListHandle } from 'virtua'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Mark, Said } from '../ui/badges.tsx'
import { isNarrowed } from '../state/lists.ts'
import { viewURL } from '../api/client.ts'
import { age } from '../i18n/en.ts'
import { useFailure, usePendingImage } from '../viewer/useImage.ts'
import { cut } from '../viewer/geometry.ts'
import type { Box } from '../wire.ts'

export function Queue() {
  const { station, s, t } = useStation()
  const list = useRef<VListHandle>(null)
  const at = s.queue.boards.findIndex((b) => b.id === s.current?.id)
  useEffect(() => {
    if (at >= 0) list.current?.scrollToIndex(at, { align: 'nearest' })
  }, [at])
  const browsing = s.scope.list === 'results',
    left = s.scope.list === 'held' ? s.held : s.left
  return (
    <nav className="queue" aria-label={browsing ? t.newestFirst : t.queue}>
      {browsing ? (
        <div className="qhead">
          <strong>{`${s.queue.boards.length}${s.queue.more ? '+' : ''}`}</strong>
          <span>{t.newestFirst}</span>
        </div>
      ) : (
        <div className="qhead">
          <strong data-testid="left">{left}</strong>
          <span>{t.left}</span>
          <span className="grow" />
          <span className="dim">{t.decided(s.decided)}</span>
          <div className="bar">
            <i style={{ width: `${(100 * s.decided) / Math.max(1, s.decided + left)}%` }} />
          </div>
        </div>
      )}
      <VList
        ref={list}
        data={s.queue.boards}
        className="qlist"
        onScroll={() => {
          if (list.current)
            void station.reached(
              list.current.findItemIndex(list.current.scrollOffset + list.current.viewportSize),
            )
        }}
      >
        {(b) => <Item key={b.id} board={b} current={b.id === s.current?.id} />}
      </VList>
      <ListEnd />
    </nav>
  )
}

/** Offers what has arrived, and the next page of a list that may be too short to scroll. */
export function ListEnd() {
  const {
    station,
    s: {
      queue: { arrived, more },
      scope,
    },
    t,
  } = useStation()
  if (arrived.length)
    return (
      <button className="newpill" onClick={() => station.accept()}>
        <ArrowDown size={15} />
        <span>{t.arrived(arrived.length)}</span>
      </button>
    )
  return (
    more &&
    isNarrowed(scope.filter) && (
      <button className="tool" onClick={() => void station.reached(Infinity)}>
        {t.loadMore}
      </button>
    )
  )
}

function Item({ board, current }: { board: Board; current: boolean }) {
  const { station, s, t, name } = useStation()
  usePendingImage(board)
  const { whole, calls } = station.said(board),
    done = s.scope.list !== 'results' && !station.waits(board)
  const first =
    board.calls.find((c) => c.class === s.scope.filter.class) ??
    board.calls[Math.max(0, calls.indexOf(undefined))]
  const serial = board.result.frame?.serial || t.noSerial
  return (
    <button
      className={done ? 'item done' : 'item'}
      aria-current={current}
      title={serial}
      onClick={() => station.choose(board.id)}
    >
      <Crop board={board} box={first?.box} />
      <span>
        <span className="s serial">
          <span>
            <bdi>{serial}</bdi>
          </span>
        </span>
        {first && (
          <span className="l">
            <span>{name(board, first.class)}</span>
            {board.calls.length > 1 && <b>{`+${board.calls.length - 1}`}</b>}
          </span>
        )}
        <span className="l">
          <State board={board} />
          <span className="end">{done ? '' : age(s.now - board.received, t)}</span>
        </span>
      </span>
      {whole?.kind === 'inconclusive' && whole.comment && <q>{whole.comment}</q>}
    </button>
  )
}

/** Who else is at a result, else its decision, else its verdict. */
export function State({ board }: { board: Board }) {
  const { station, s, t } = useStation()
  const { whole, calls, open } = station.said(board),
    other = station.waits(board) && s.others.get(board.id)
  const word =
    whole ?? (open ? undefined : (calls.findLast((w) => w?.kind === 'real') ?? calls.at(-1)))
  if (other)
    return (
      <span key={other} className="v taken" title={t.claimedBy(other)}>
        <Eye />
        {other}
      </span>
    )
  if (board.result.superseded) return <Mark verdict={board.verdict}>{t.superseded}</Mark>
  return word ? <Said kind={word.kind} /> : <Mark verdict={board.verdict} />
}

/** The image around a box; all of it without one, or where no square holds the box. width is in device pixels. */
export function Crop({
  board,
  box,
  width = 112,
  onLoad,
}: {
  board: Board
  box?: Box
  width?: number
  onLoad?(): void
}) {
  const { image } = board.result,
    [failed, setFailed] = useFailure()
  if (image?.state !== 'IMAGE_STATE_KEPT' || failed) return <span className="crop" />
  const fits =
    box && Math.max(box.x2 - box.x1, box.y2 - box.y1) < Math.min(image.width, image.height)
  // A browser asks for few things at once: the part itself goes first.
  return (
    <img
      className="crop"
      alt=""
      fetchPriority="low"
      src={viewURL(board.id, width, fits ? cut(box, image) : undefined)}
      onLoad={onLoad}
      onError={() => setFailed(true)}
    />
  )
}
