import { ArrowDown } from 'lucide-react'
import { useEffect, useRef } from 'react'
import { VList, type VListHandle } from 'virtua'
import type { Board } from './board.ts'
import { useStation } from './context.ts'
import { Mark, Said } from './icons.tsx'
import { viewURL } from './node.ts'
import { age } from './text.ts'
import { cut } from './view.ts'
import type { Box } from './wire.ts'

export function Queue() {
  const { station, s, t } = useStation()
  const list = useRef<VListHandle>(null)
  const at = s.queue.boards.findIndex(b => b.id === s.current?.id)
  useEffect(() => { if (at >= 0) list.current?.scrollToIndex(at, { align: 'nearest' }) }, [at])
  return <nav className="queue" aria-label={t.queue}>
    <div className="qhead">
      <strong data-testid="left">{s.left}</strong><span>{t.left}</span><span className="grow" /><span className="dim">{t.decided(s.decided)}</span>
      <div className="bar"><i style={{ width: `${(100 * s.decided) / Math.max(1, s.decided + s.left)}%` }} /></div>
    </div>
    <VList ref={list} data={s.queue.boards} className="qlist" onScroll={() => { if (list.current) void station.reached(list.current.findItemIndex(list.current.scrollOffset + list.current.viewportSize)) }}>
      {b => <Item key={b.id} board={b} current={b.id === s.current?.id} />}
    </VList>
    {s.queue.arrived.length > 0 && <button key={s.queue.arrived.length} className="newpill" onClick={() => station.accept()}><ArrowDown size={15} />{t.arrived(s.queue.arrived.length)}</button>}
  </nav>
}

function Item({ board, current }: { board: Board; current: boolean }) {
  const { station, s, t, name } = useStation()
  const { whole, calls, open } = station.said(board)
  const first = board.calls[Math.max(0, calls.indexOf(undefined))]
  const word = whole ?? (open ? undefined : calls.findLast(w => w?.kind === 'real') ?? calls.at(-1))
  const serial = board.result.frame?.serial || t.noSerial
  return <button className={open ? 'item' : 'item done'} aria-current={current} onClick={() => station.choose(board.id)}>
    <Crop board={board} box={first?.box} />
    <span><span className="s"><span>{first ? name(board, first.class) : serial}</span>{board.calls.length > 1 && <b>{`+${board.calls.length - 1}`}</b>}</span>
      <span className="l">{word ? <Said kind={word.kind} /> : <Mark verdict={board.verdict} />}<span className="end">{open && age(s.now - board.received, t)}</span></span></span>
  </button>
}

/** A part of the board's picture; all of it without a box. */
export function Crop({ board, box }: { board: Board; box?: Box }) {
  const { width, height, state } = board.result.image ?? {}
  if (state !== 'IMAGE_STATE_KEPT') return <span className="crop" />
  const sharp = 112 // px: also where a screen has two for one of CSS
  // A browser asks for few things at once: the board itself goes first.
  return <img className="crop" alt="" fetchPriority="low" src={viewURL(board.id, sharp, box && width && height ? cut(box, { width, height }) : undefined)} />
}
