import { useApp } from '../app/context.ts'
import { causeLabel, causeOf } from '../details/explanation.ts'
import { placeLabel } from '../i18n/index.ts'
import type { CalledDefect, ReviewItem } from '../state/item.ts'
import { kindOf } from '../state/kind.ts'
import { DispositionBadge } from '../ui/badges.tsx'
import { Thumbnail } from '../ui/Thumbnail.tsx'

/** The called defects and the flagged objects of an item, as a row of thumbnails. */
export function DefectStrip({ item, defectIndex }: { item: ReviewItem; defectIndex: number }) {
  const { t } = useApp()
  if (item.defects.length === 0) {
    const cause = causeOf(item.result)
    return (
      <div className="defect-strip">
        <p className="muted">{cause?.code ? causeLabel(cause, t) : t.noDefects}</p>
      </div>
    )
  }
  return (
    <div className="defect-strip" role="group" aria-label={t.defects}>
      {item.defects.map((_, index) => (
        <DefectCard key={index} item={item} index={index} isSelected={index === defectIndex} />
      ))}
    </div>
  )
}

function DefectCard({
  item,
  index,
  isSelected,
}: {
  item: ReviewItem
  index: number
  isSelected: boolean
}) {
  const { store, t, classLabel } = useApp()
  const defect = item.defects[index]
  const disposition = store.decisionsOf(item).defects[index]
  const label = classLabel(item, disposition?.class || kindOf(defect), defect.tool)
  const revealIfSelected = (element: HTMLElement | null) => {
    if (isSelected) element?.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }
  return (
    <button
      ref={revealIfSelected}
      className="defect-card"
      data-class={defect.class}
      aria-current={isSelected}
      onClick={() => store.dispatch({ type: 'defectSelected', index })}
    >
      {/* It shows the whole key, because the digit alone decides. */}
      <span className="defect-number" aria-hidden>{`${index < 9 ? '⇧' : ''}${index + 1}`}</span>
      <span className="visually-hidden">{t.defect(index + 1)}</span>
      <Thumbnail item={item} box={defect.box} />
      <span>
        <span className="defect-class">{label}</span>
        {defect.tool && (
          <span className="defect-class muted">
            {defect.object ? placeLabel(t, defect) : defect.region}
          </span>
        )}
        <span className="defect-status">
          {disposition ? (
            <DispositionBadge kind={disposition.kind} />
          ) : (
            defect.hasScore && <ScoreMeter item={item} defect={defect} />
          )}
        </span>
      </span>
    </button>
  )
}

/** The score against the recipe's review and reject thresholds. */
function ScoreMeter({ item, defect }: { item: ReviewItem; defect: CalledDefect }) {
  const rule = useApp().store.ruleOf(item, defect)
  const thresholds = rule
    ? [rule.reviewAt, rule.rejectAt].filter((threshold) => threshold <= 1)
    : []
  return (
    <>
      <span className={`meter verdict-${defect.verdict}`}>
        <i style={{ width: `${defect.score * 100}%` }} />
        {thresholds.map((threshold, i) => (
          <u key={i} style={{ left: `${threshold * 100}%` }} />
        ))}
      </span>
      <span>{defect.score.toFixed(2)}</span>
    </>
  )
}
