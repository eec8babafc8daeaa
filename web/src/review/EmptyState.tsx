import { useStation } from '../app/context.ts'
import { isFiltered, paramsOf } from '../state/lists.ts'
import { href } from '../app/route.ts'

/** Why no result is on the screen, and what to do next. */
export function Empty() {
  const { s, t, station } = useStation(),
    { scope } = s
  const busy = [
    ...new Set(s.queue.boards.flatMap((b) => (station.waits(b) && s.others.get(b.id)) || [])),
  ]
  const [title, next] = s.error
    ? [t.badLink, s.error]
    : busy.length
      ? [t.allTaken, t.allTakenNext(busy.join(', '))]
      : isFiltered(scope) || scope.list === 'results'
        ? [t.noMatch, s.queue.more ? t.noMatchYet : t.noMatchNext]
        : scope.list === 'held'
          ? [t.noneHeld, t.noneHeldNext]
          : [t.idle, t.idleNext]
  if (s.loading && !s.error)
    return (
      <div className="idle" role="status">
        <p>{t.loading}</p>
      </div>
    )
  return (
    <div className="idle" role="status">
      <h1>{title}</h1>
      <p>{next}</p>
      {s.queue.more && (
        <button className="plain" onClick={() => void station.reached(Infinity)}>
          {t.loadMore}
        </button>
      )}
      {isFiltered(scope) && scope.list !== 'results' && !s.error && (
        <a className="tool plain" href={href('results', paramsOf(scope))}>
          {t.searchAll}
        </a>
      )}
    </div>
  )
}
