import { useEffect, useState } from 'react'
import { useApp } from '../app/context.ts'
import { formatClock } from '../i18n/time.ts'
import { toReviewItem, type ReviewItem } from '../state/item.ts'
import { stopOf } from '../state/stop.ts'
import { VerdictBadge } from '../ui/badges.tsx'
import { markStopped, PartBadge } from '../ui/stops.tsx'
import { Thumbnail } from '../ui/Thumbnail.tsx'
import type { Box, Result } from '../wire.gen.ts'
import { listPreviousResults, listSameSerial } from './api.ts'
import { findSameLocations, type Location } from './locations.ts'

/** An operator who decides at once needs no comparison, and the node is spared the requests. Milliseconds. */
const debounceDelay = 400

interface Props {
  item: ReviewItem
  box?: Box
}

function useRelatedResults({ id, result }: ReviewItem) {
  const [loaded, setLoaded] = useState<{ id: string; previous: Result[]; sameSerial: Result[] }>()
  useEffect(() => {
    const abort = new AbortController()
    const timer = setTimeout(() => {
      Promise.all([
        listPreviousResults(result, abort.signal),
        listSameSerial(result, abort.signal),
      ]).then(
        ([previous, sameSerial]) => setLoaded({ id, previous, sameSerial }),
        () => {
          // The banner reports an unreachable node.
        },
      )
    }, debounceDelay)
    return () => {
      clearTimeout(timer)
      abort.abort()
    }
  }, [id])
  return loaded?.id === id ? loaded : undefined
}

/** The same location on the previous parts, and the other results of this serial. */
export function Comparisons({ item, box }: Props) {
  const { t } = useApp()
  const related = useRelatedResults(item)
  if (!related) return null

  const locations = box ? findSameLocations(item.result, box, related.previous) : []
  return (
    <>
      {locations.length > 0 && <SameLocations locations={locations} />}
      {related.sameSerial.length > 0 && (
        <section>
          <h2>{t.sameSerial}</h2>
          <ul className="comparisons">
            {related.sameSerial.map((other) => (
              <SameSerialResult key={other.id} other={other} item={item} box={box} />
            ))}
          </ul>
        </section>
      )}
    </>
  )
}

function SameLocations({ locations }: { locations: Location[] }) {
  const { t } = useApp()
  const calledCount = locations.filter((location) => location.called).length
  return (
    <section>
      <h2>{t.sameLocation}</h2>
      <p className={calledCount > 1 ? 'recurring' : ''}>
        {t.calledAtLocation(calledCount, locations.length)}
      </p>
      <ul className="comparisons">
        {locations.map(({ item, box, called }) => (
          <li key={item.id} title={item.result.frame?.serial} {...markStopped(stopOf(item.result))}>
            <Thumbnail item={item} box={box} />
            <VerdictBadge verdict={called ? 'FAIL' : 'PASS'}>
              {called ? t.calledToo : t.clean}
            </VerdictBadge>
          </li>
        ))}
      </ul>
    </section>
  )
}

/** An earlier run shows the same location. Another view shows its whole image. */
function SameSerialResult({ other, item, box }: Props & { other: Result }) {
  const location = box && findSameLocations(item.result, box, [other]).at(0)
  const otherItem = location?.item ?? toReviewItem(other)
  const time = formatClock(other.received ?? '')
  return (
    <li>
      <Thumbnail item={otherItem} box={location?.box} />
      <PartBadge result={other} />
      <span className="muted">
        {other.frame?.view} {time}
      </span>
    </li>
  )
}
