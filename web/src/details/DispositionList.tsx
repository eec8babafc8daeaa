import { useApp } from '../app/context.ts'
import { placeLabel } from '../i18n/index.ts'
import {
  appliesToDefect,
  indexOfDefect,
  operatorOf,
  type Disposition,
  type ReviewItem,
} from '../state/item.ts'
import { DispositionBadge } from '../ui/badges.tsx'

/** The defect that a disposition is about, if any. */
const defectOf = (item: ReviewItem, disposition: Disposition) =>
  appliesToDefect(disposition.kind) ? item.defects[indexOfDefect(item, disposition)] : undefined

/** Recorded dispositions, each with its operator. */
export function DispositionList({
  item,
  dispositions,
}: {
  item: ReviewItem
  dispositions: Disposition[]
}) {
  const { t, classLabel } = useApp()
  if (dispositions.length === 0) return null
  return (
    <section>
      <h2>{t.dispositions}</h2>
      <ul className="record-list">
        {dispositions.map((disposition) => {
          const defect = defectOf(item, disposition)
          const className = disposition.class || defect?.class
          return (
            <li key={disposition.id}>
              <DispositionBadge kind={disposition.kind} />
              {className && (
                <span>
                  {disposition.classNumber ? t.givenClass(className) : classLabel(item, className)}
                </span>
              )}
              {!!defect?.object && <span>{placeLabel(t, defect)}</span>}
              <span className="muted">{operatorOf(item, disposition)}</span>
              {disposition.bulkId && disposition.kind !== 'contained' && (
                <span className="muted">{t.inBulk}</span>
              )}
              {disposition.comment && <q>{disposition.comment}</q>}
            </li>
          )
        })}
      </ul>
    </section>
  )
}
