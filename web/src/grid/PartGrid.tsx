import { useLayoutEffect, useMemo, useRef, useState } from 'react'
import { VList, type VListHandle } from 'virtua'
import { apiClient, type BulkKind } from '../api/client.ts'
import { useApp } from '../app/context.ts'
import { NoticeLine } from '../review/DecisionBar.tsx'
import { EmptyState } from '../review/EmptyState.tsx'
import { lastVisibleIndex, ListFooter } from '../review/QueueList.tsx'
import { timeOfClick } from '../state/display.ts'
import type { ReviewItem } from '../state/item.ts'
import { useRequest } from '../ui/hooks.ts'
import { BulkDialog } from './BulkDialog.tsx'
import { PartCard } from './PartCard.tsx'
import {
  columnSpan,
  packRows,
  selectAll,
  toSelectionEntry,
  wasShown,
  type Selection,
} from './selection.ts'

const tileWidth = 150 // CSS pixels, at least

/** A list as a grid of defects. Cards that others decide stay in their place, so that nothing moves under a finger. */
export function PartGrid() {
  const { snapshot, t, store, canDecide } = useApp()
  const { items } = snapshot.queue
  const element = useRef<HTMLDivElement>(null)
  const list = useRef<VListHandle>(null)
  const anchor = useRef('')
  const [columns, setColumns] = useState(1)
  const [selection, setSelection] = useState<Selection>(new Map())
  const [seen, setSeen] = useState(new Set<string>())
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) =>
      setColumns(Math.max(1, Math.floor(entry.contentRect.width / tileWidth))),
    )
    observer.observe(element.current!)
    return () => observer.disconnect()
  }, [])
  const rows = useMemo(() => packRows(items, columns), [items, columns])
  const canSelect = canDecide && snapshot.scope.list !== 'results'
  const toggle = (item: ReviewItem, range: boolean) => {
    const to = items.indexOf(item)
    const from = range ? items.findIndex((other) => other.id === anchor.current) : -1
    const next = new Map(selection)
    const affected = from < 0 ? [item] : items.slice(Math.min(from, to), Math.max(from, to) + 1)
    for (const other of affected) {
      if (selection.has(item.id)) next.delete(other.id)
      else if (store.needsReview(other)) next.set(...toSelectionEntry(other))
    }
    anchor.current = item.id
    setSelection(next)
  }
  const markSeen = (tile: string) =>
    setSeen((all) => (all.has(tile) ? all : new Set(all).add(tile)))
  const onScroll = () => {
    const row = list.current && rows[lastVisibleIndex(list.current)]
    if (row) store.dispatch({ type: 'listScrolled', index: items.indexOf(row[0]) })
  }
  return (
    <div className="part-grid" ref={element}>
      {items.length ? (
        <>
          <h1 className="visually-hidden">{t.grid}</h1>
          <VList ref={list} data={rows} className="part-rows" onScroll={onScroll}>
            {(row) => (
              <div
                key={row[0].id}
                className="part-row"
                style={{ gridTemplateColumns: `repeat(${columns}, minmax(0, 1fr))` }}
              >
                {row.map((item) => (
                  <PartCard
                    key={item.id}
                    item={item}
                    span={columnSpan(item, columns)}
                    selected={selection.has(item.id)}
                    onToggle={canSelect ? (range) => toggle(item, range) : undefined}
                    onSeen={markSeen}
                  />
                ))}
              </div>
            )}
          </VList>
          <ListFooter />
        </>
      ) : (
        <EmptyState />
      )}
      {canSelect ? (
        <BulkBar selection={selection} seen={seen} onSelect={setSelection} />
      ) : (
        <NoticeLine />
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
  onSelect(selection: Selection): void
}) {
  const { snapshot, t, store } = useApp()
  const { busy, error, run } = useRequest()
  const [kind, setKind] = useState<BulkKind>()
  const shown = snapshot.queue.items
    .filter((item) => store.needsReview(item) && !snapshot.claimedByOthers.has(item.id))
    .map(toSelectionEntry)
    .filter((entry) => wasShown(seen, entry))
  const decisionButton = (option: BulkKind, tone: string) => (
    <button
      className={`key-button ${tone}`}
      disabled={!selection.size || busy}
      onClick={() => setKind(option)}
    >
      {t.bulk[option]}
    </button>
  )
  return (
    <div className="decision-bar bulk" role="toolbar" aria-label={t.keysDecide}>
      <button
        className="button-secondary"
        disabled={!shown.length}
        onClick={() => onSelect(new Map(shown))}
      >
        {t.selectShown(shown.length)}
      </button>
      <button
        className="button-secondary"
        disabled={busy || !snapshot.queue.items.length}
        onClick={() => run(async () => onSelect(await selectAll(apiClient, snapshot.scope)))}
      >
        {t.selectAll}
      </button>
      <button
        className="button-secondary"
        disabled={!selection.size}
        onClick={() => onSelect(new Map())}
      >
        {t.selectNone}
      </button>
      <b className="grow" role="status">
        {busy ? t.loading : error || t.selected(selection.size)}
      </b>
      <span className="choices">
        {decisionButton('judged_good', 'good')}
        {decisionButton('judged_bad', 'bad')}
        {decisionButton('inconclusive', 'hold')}
        <button className="key-button minor" onClick={(event) => store.undo(timeOfClick(event))}>
          <kbd>U</kbd>
          {t.undo}
        </button>
      </span>
      <NoticeLine />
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
