import { useState, type ReactNode } from 'react'
import { shortName } from '../../api/enums.ts'
import { CauseText } from '../../details/Reasons.tsx'
import { NodeText } from '../../problems/NodeText.tsx'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import { Status } from '../ui/layout.tsx'
import { Marks } from '../versions/MarkedImage.tsx'
import { Button } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { itemURL, useShownSet } from './context.ts'
import {
  areaAround,
  hasImage,
  isForTeaching,
  labelOf,
  nameOf,
  scoreOf,
  type Entry,
} from './images.ts'
import { ItemActions } from './ItemActions.tsx'

const tones = { good: 'good', bad: 'bad', unlabelled: 'neutral' } as const

/** An image's label or, if the test has misjudged the image, the mistake. */
export function EntryStatus({ entry: { item, outcome, verdict } }: { entry: Entry }) {
  const text = useTexts(texts)
  const label = labelOf(item)
  const mistake = outcome && text.mistake[shortName(outcome, 'TEST_OUTCOME_')]
  if (outcome === 'TEST_OUTCOME_MISSED' && verdict !== 'VERDICT_PASS') {
    return <Status tone="bad">{text.stoppedByAccident}</Status>
  }
  if (!mistake) return <Status tone={tones[label]}>{text.labels[label]}</Status>
  return <Status tone={outcome === 'TEST_OUTCOME_MISSED' ? 'bad' : 'warning'}>{mistake}</Status>
}

/**
 * A mistake, or a part that did not pass, is enlarged around what the product has called and what a person has marked.
 * Other images are whole.
 */
function TileImage({ entry }: { entry: Entry }) {
  const { item, outcome, verdict, notPassed, marks: called = [] } = entry
  const { name } = useShownSet()
  const isMistake = outcome === 'TEST_OUTCOME_MISSED' || outcome === 'TEST_OUTCOME_FLAGGED'
  const boxes = [...called, ...item.boxes]
  if (!(isMistake || notPassed) || boxes.length === 0 || !item.image?.width) {
    return <QueuedImage lazy alt="" src={itemURL(name, item, 240)} />
  }
  // In an image that passes, the product's box is only a guess. Enlarging it alone could cut off the real defect.
  const isGuess = verdict === 'VERDICT_PASS'
  const whole = { x1: 0, y1: 0, x2: item.image.width, y2: item.image.height }
  const area = isGuess && item.boxes.length === 0 ? whole : areaAround(boxes, item.image)
  const style = isGuess ? 'review closest' : 'review'
  const src = itemURL(name, item, 240, area)
  const marks = boxes.map((box, i) => ({ box, className: i < called.length ? style : 'drawn' }))
  return (
    <span className="versions-image">
      <QueuedImage key={src} lazy alt="" src={src} />
      <Marks area={area} marks={marks} />
    </span>
  )
}

function Tile({ entry, onOpen }: { entry: Entry; onOpen(): void }) {
  const text = useTexts(texts)
  const { canTeach } = useShownSet()
  const { item, problem } = entry
  return (
    <button className="collection-tile" onClick={onOpen}>
      {hasImage(item) ? <TileImage entry={entry} /> : <i />}
      <span className="caption">
        <span title={nameOf(item)}>{nameOf(item)}</span> <b>{scoreOf(entry)}</b>
      </span>
      <EntryStatus entry={entry} />
      {item.classes.length > 0 && (
        <b>{[...new Set(item.classes.map((it) => it.name))].join(', ')}</b>
      )}
      {canTeach && isForTeaching(item) && <span className="muted">{text.filters.teaching}</span>}
      {(problem || item.missing) && (
        <span className="problem">
          {entry.cause ? (
            <CauseText cause={{ ...entry.cause, text: problem }} withoutLink />
          ) : (
            <NodeText>{problem || item.missing}</NodeText>
          )}
        </span>
      )}
    </button>
  )
}

interface Props {
  label: string
  entries: Entry[]
  /** How many images are shown at first, and how many each press adds. */
  pageSize: number
  selectable?: boolean
  /** Buttons for the images that are shown. They give way to those of a selection. */
  children?(shown: Entry[]): ReactNode
}

/** Thumbnails, each of which opens its image. */
export function ImageGrid({ label, entries, pageSize, children, ...props }: Props) {
  const text = useTexts(texts)
  const { user, open } = useShownSet()
  const [limit, setLimit] = useState(pageSize)
  const [chosen, setChosen] = useState<string[]>([])
  const selectable = props.selectable && user.canChange
  const shown = entries.slice(0, limit)
  const selected = entries.map(({ item }) => item).filter(({ id }) => chosen.includes(id))
  const toggle = (id: string) =>
    setChosen(chosen.includes(id) ? chosen.filter((it) => it !== id) : [...chosen, id])
  if (entries.length === 0) return null
  return (
    <>
      <ul className="collection-grid" aria-label={label}>
        {shown.map((entry, i) => (
          <li key={entry.item.id}>
            <Tile entry={entry} onOpen={() => open(entries, i)} />
            {selectable && (
              <label className="check">
                <input
                  type="checkbox"
                  aria-label={text.select(nameOf(entry.item))}
                  checked={chosen.includes(entry.item.id)}
                  onChange={() => toggle(entry.item.id)}
                />
              </label>
            )}
          </li>
        ))}
      </ul>
      <div className={`button-row collection-actions ${selected.length > 0 ? 'sticky' : ''}`}>
        {entries.length > limit && (
          <Button onClick={() => setLimit(limit + pageSize)}>
            {text.showMore(entries.length - limit)}
          </Button>
        )}
        {selectable && selected.length < shown.length && (
          <Button onClick={() => setChosen(shown.map(({ item }) => item.id))}>
            {text.selectShown}
          </Button>
        )}
        {selected.length > 0 ? (
          <>
            <Button onClick={() => setChosen([])}>{text.unselect(selected.length)}</Button>
            <span className="grow" />
            <ItemActions items={selected} inBulk onDone={() => setChosen([])} />
          </>
        ) : (
          children?.(shown)
        )}
      </div>
    </>
  )
}
