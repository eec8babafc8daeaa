import { useLayoutEffect, useMemo, useRef, useState } from 'react'
import { VList, type VListHandle } from 'virtua'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Empty } from '../review/EmptyState.tsx'
import { Notice } from '../review/DecisionBar.tsx'
import { node, type BulkKind } from '../api/client.ts'
import { useRequest } from '../ui/hooks.ts'
import { ListEnd } from '../review/QueueList.tsx'
import { BulkDialog } from './BulkDialog.tsx'
import { Card } from './PartCard.tsx'
import { entryOf, rowsOf, selectAll, spanOf, wasShown, type Selection } from './selection.ts'

const tileWidth = 150 // CSS pixels, at least

/** A list as a grid of defects. Cards that others decide stay in their place, so that nothing moves under a finger. */
export function Grid() {
  const { s, t, station, mayDecide } = useStation(),
    { boards } = s.queue
  const element = useRef<HTMLDivElement>(null),
    list = useRef<VListHandle>(null),
    anchor = useRef('')
  const [columns, setColumns] = useState(1),
    [selection, setSelection] = useState<Selection>(new Map()),
    [seen, setSeen] = useState(new Set<string>())
  useLayoutEffect(() => {
    const watch = new ResizeObserver(([e]) =>
      setColumns(Math.max(1, Math.floor(e.contentRect.width / tileWidth))),
    )
    watch.observe(element.current!)
    return () => watch.disconnect()
  }, [])
  const rows = useMemo(() => rowsOf(boards, columns), [boards, columns]),
    deciding = mayDecide && s.scope.list !== 'results'
  const toggle = (b: Board, range: boolean) => {
    const to = boards.indexOf(b),
      from = range ? boards.findIndex((x) => x.id === anchor.current) : -1,
      next = new Map(selection)
    for (const x of from < 0 ? [b] : boards.slice(Math.min(from, to), Math.max(from, to) + 1)) {
      if (selection.has(b.id)) next.delete(x.id)
      else if (station.waits(x)) next.set(...entryOf(x))
    }
    anchor.current = b.id
    setSelection(next)
  }
  const scrolled = () => {
    const row =
      list.current &&
      rows[list.current.findItemIndex(list.current.scrollOffset + list.current.viewportSize)]
    if (row) void station.reached(boards.indexOf(row[0]))
  }
  return (
    <div className="partgrid" ref={element}>
      {boards.length ? (
        <>
          <h1 className="unseen">{t.grid}</h1>
          <VList ref={list} data={rows} className="partrows" onScroll={scrolled}>
            {(row) => (
              <div
                key={row[0].id}
                className="partrow"
                style={{ gridTemplateColumns: `repeat(${columns}, minmax(0, 1fr))` }}
              >
                {row.map((b) => (
                  <Card
                    key={b.id}
                    board={b}
                    span={spanOf(b, columns)}
                    selected={selection.has(b.id)}
                    onToggle={deciding ? (range) => toggle(b, range) : undefined}
                    onSeen={(tile) =>
                      setSeen((all) => (all.has(tile) ? all : new Set(all).add(tile)))
                    }
                  />
                ))}
              </div>
            )}
          </VList>
          <ListEnd />
        </>
      ) : (
        <Empty />
      )}
      {deciding ? (
        <BulkBar selection={selection} seen={seen} onSelect={setSelection} />
      ) : (
        <Notice />
      )}
    </div>
  )
}

function BulkBar({
  selection,
  seen,
  onSelect,
}: {
  selection: Selection
  seen: Set<string>
  onSelect(s: Selection): void
}) {
  const { s, t, station } = useStation(),
    { busy, error, run } = useRequest(),
    [kind, setKind] = useState<BulkKind>()
  const shown = s.queue.boards
    .filter((b) => station.waits(b) && !s.others.has(b.id))
    .map(entryOf)
    .filter((entry) => wasShown(seen, entry))
  const decide = (k: BulkKind, style: string) => (
    <button
      className={`key ${style}`}
      disabled={!selection.size || busy}
      onClick={() => setKind(k)}
    >
      {t.bulk[k]}
    </button>
  )
  return (
    <div className="keys bulk" role="toolbar" aria-label={t.keysDecide}>
      <button className="plain" disabled={!shown.length} onClick={() => onSelect(new Map(shown))}>
        {t.selectShown(shown.length)}
      </button>
      <button
        className="plain"
        disabled={busy || !s.queue.boards.length}
        onClick={() => run(async () => onSelect(await selectAll(node, s.scope)))}
      >
        {t.selectAll}
      </button>
      <button className="plain" disabled={!selection.size} onClick={() => onSelect(new Map())}>
        {t.selectNone}
      </button>
      <b className="grow" role="status">
        {busy ? t.loading : error || t.selected(selection.size)}
      </b>
      <span className="choices">
        {decide('judged_good', 'f')}
        {decide('judged_bad', 'd')}
        {decide('inconclusive', 's')}
        <button className="key q" onClick={(e) => void station.undo(e.timeStamp)}>
          <kbd>U</kbd>
          {t.undo}
        </button>
      </span>
      <Notice />
      {kind && (
        <BulkDialog
          kind={kind}
          selection={selection}
          seen={seen}
          onClose={() => setKind(undefined)}
          onDone={() => {
            setKind(undefined)
            onSelect(new Map())
          }}
        />
      )}
    </div>
  )
}
