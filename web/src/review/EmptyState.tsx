import { useApp, type AppContextValue } from '../app/context.ts'
import { href } from '../app/route.ts'
import { isFiltered, paramsOf } from '../state/lists.ts'

/** Why no result is on the screen, and what to do next. */
export function EmptyState() {
  const app = useApp()
  const { snapshot, t, store } = app
  const { scope, error } = snapshot
  if (snapshot.loading && !error) {
    return (
      <div className="empty-state" role="status">
        <p>{t.loading}</p>
      </div>
    )
  }

  const { title, hint } = explainEmptyList(app)
  const canSearchAll = isFiltered(scope) && scope.list !== 'results' && !error
  return (
    <div className="empty-state" role="status">
      <h1>{title}</h1>
      <p>{hint}</p>
      {snapshot.queue.hasMore && (
        <button className="button-secondary" onClick={() => store.loadMore()}>
          {t.loadMore}
        </button>
      )}
      {canSearchAll && (
        <a className="tool-button button-secondary" href={href('results', paramsOf(scope))}>
          {t.searchAll}
        </a>
      )}
    </div>
  )
}

function explainEmptyList({ snapshot: { scope, queue, error }, store, t }: AppContextValue) {
  if (error) return { title: t.badLink, hint: error }

  const claimants = new Set(queue.items.flatMap((item) => store.claimantOf(item) || []))
  if (claimants.size > 0) {
    return { title: t.allClaimed, hint: t.allClaimedHint([...claimants].join(', ')) }
  }
  if (isFiltered(scope) || scope.list === 'results') {
    return { title: t.noMatch, hint: queue.hasMore ? t.noMatchYet : t.noMatchHint }
  }
  if (scope.list === 'held') return { title: t.noneHeld, hint: t.noneHeldHint }
  return { title: t.idle, hint: t.idleHint }
}
