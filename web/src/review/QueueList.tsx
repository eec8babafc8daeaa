import { ArrowDown, Eye } from 'lucide-react'
import { useEffect, useRef } from 'react'
import { VList, type VListHandle } from 'virtua'
import { useApp } from '../app/context.ts'
import { formatAge } from '../i18n/index.ts'
import { isSpotCheck, Decisions, type CalledDefect, type ReviewItem } from '../state/item.ts'
import { isOfKind, kindOf } from '../state/kind.ts'
import { hasLocalFilter } from '../state/lists.ts'
import { stopOf } from '../state/stop.ts'
import { DispositionBadge, VerdictBadge } from '../ui/badges.tsx'
import { ImageBadge, markStopped, StopLine } from '../ui/stops.tsx'
import { Thumbnail } from '../ui/Thumbnail.tsx'
import { usePendingImage } from '../viewer/useImage.ts'
import { useCurrentStop } from './useCurrentStop.ts'

export const lastVisibleIndex = (list: VListHandle) =>
  list.findItemIndex(list.scrollOffset + list.viewportSize)

export function QueueList() {
  const { store, snapshot, t } = useApp()
  const { queue, current, scope } = snapshot
  const list = useRef<VListHandle>(null)

  const currentIndex = queue.items.findIndex((item) => item.id === current?.id)
  useEffect(() => {
    if (currentIndex >= 0) list.current?.scrollToIndex(currentIndex, { align: 'nearest' })
  }, [currentIndex])

  const onScroll = () => {
    if (list.current) {
      store.dispatch({ type: 'listScrolled', index: lastVisibleIndex(list.current) })
    }
  }
  const isBrowsing = scope.list === 'results'
  return (
    <nav className="queue" aria-label={isBrowsing ? t.newestFirst : t.queue}>
      {isBrowsing ? <ResultsHeader /> : <ProgressHeader />}
      <VList ref={list} data={queue.items} className="queue-list" onScroll={onScroll}>
        {(item) => <QueueEntry key={item.id} item={item} isCurrent={item.id === current?.id} />}
      </VList>
      <ListFooter />
    </nav>
  )
}

function ResultsHeader() {
  const { snapshot, t } = useApp()
  const { items, hasMore } = snapshot.queue
  return (
    <div className="queue-header">
      <strong>{`${items.length}${hasMore ? '+' : ''}`}</strong>
      <span>{t.newestFirst}</span>
    </div>
  )
}

function ProgressHeader() {
  const { snapshot, t } = useApp()
  const { scope, decidedCount } = snapshot
  const remaining = scope.list === 'held' ? snapshot.heldCount : snapshot.openCount
  const percentDone = (100 * decidedCount) / Math.max(1, decidedCount + remaining)
  return (
    <div className="queue-header">
      <strong data-testid="left">{remaining}</strong>
      <span>{t.remaining}</span>
      <span className="grow" />
      <span className="muted">{t.decided(decidedCount)}</span>
      <div className="progress-bar">
        <i style={{ width: `${percentDone}%` }} />
      </div>
    </div>
  )
}

/** Offers the new arrivals, or else the next page of a list that may be too short to scroll. */
export function ListFooter() {
  const { store, snapshot, t } = useApp()
  const { arrivals, hasMore } = snapshot.queue
  if (arrivals.length > 0) {
    return (
      <button className="new-arrivals" onClick={() => store.dispatch({ type: 'arrivalsAccepted' })}>
        <ArrowDown size={15} />
        <span>{t.arrived(arrivals.length)}</span>
      </button>
    )
  }

  if (!hasMore || !hasLocalFilter(snapshot.scope.filter)) return null
  return (
    <button className="tool-button" onClick={() => store.loadMore()}>
      {t.loadMore}
    </button>
  )
}

function QueueEntry({ item, isCurrent }: { item: ReviewItem; isCurrent: boolean }) {
  const { store, snapshot, t, classLabel } = useApp()
  const { list, filter } = snapshot.scope
  usePendingImage(item)
  useCurrentStop(item.id)

  const stop = stopOf(item.result)
  const decisions = store.decisionsOf(item)
  const isDone = list !== 'results' && !store.needsReview(item)
  const firstUndecided = item.defects.at(Math.max(0, decisions.defects.indexOf(undefined)))
  const asNamed = (defect: CalledDefect) => ({
    ...defect,
    class: decisions.defects[item.defects.indexOf(defect)]?.class || defect.class,
  })
  const shownDefect =
    item.defects.find((defect) => isOfKind(asNamed(defect), filter.class)) ?? firstUndecided
  const serial = item.result.frame?.serial || t.noSerial
  const holdNote =
    decisions.whole?.kind === 'inconclusive'
      ? decisions.whole.comment
      : decisions.holds.at(-1)?.comment
  return (
    <button
      className={isDone ? 'list-item done' : 'list-item'}
      aria-current={isCurrent}
      title={serial}
      {...markStopped(stop)}
      onClick={() => store.dispatch({ type: 'itemSelected', id: item.id })}
    >
      <Thumbnail item={item} box={shownDefect?.box} />
      <span>
        <span className="item-title serial">
          <span>
            <bdi>{serial}</bdi>
          </span>
        </span>
        {isSpotCheck(item) && <span className="item-row">{t.spotCheck}</span>}
        {shownDefect && (
          <span className="item-row">
            <span>{classLabel(item, kindOf(asNamed(shownDefect)), shownDefect.tool)}</span>
            {item.defects.length > 1 && <b>{`+${item.defects.length - 1}`}</b>}
          </span>
        )}
        <span className="item-row">
          <ItemStatus item={item} />
          <span className="end">{isDone ? '' : formatAge(snapshot.now - item.received, t)}</span>
        </span>
      </span>
      <StopLine stop={stop} />
      {holdNote && <q>{holdNote}</q>}
    </button>
  )
}

/** Who else has claimed an item, or else its decision, or else its verdict. */
export function ItemStatus({ item }: { item: ReviewItem }) {
  const { store, t } = useApp()
  const claimant = store.claimantOf(item)
  if (claimant) {
    return (
      <span key={claimant} className="badge claimed" title={t.claimedBy(claimant)}>
        <Eye />
        {claimant}
      </span>
    )
  }

  if (item.result.master) {
    return <VerdictBadge verdict={item.verdict}>{t.master}</VerdictBadge>
  }
  if (item.result.superseded) {
    return <VerdictBadge verdict={item.verdict}>{t.superseded}</VerdictBadge>
  }
  const disposition = decisiveDisposition(store.decisionsOf(item))
  return disposition ? (
    <DispositionBadge kind={disposition.kind} />
  ) : (
    <ImageBadge result={item.result} />
  )
}

/** The one disposition that stands for a decided item. */
function decisiveDisposition({ whole, defects, open }: Decisions) {
  if (whole || open) return whole
  return defects.findLast((disposition) => disposition?.kind === 'real') ?? defects.at(-1)
}
