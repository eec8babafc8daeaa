import { href } from '../../app/route.ts'
import { previewURL } from '../../api/images.ts'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import type { ScoredPart } from '../../wire.gen.ts'
import { plottedScore } from '../thresholds/outcome.ts'
import { Button } from '../versions/parts.tsx'
import { useState } from 'react'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useShownSet } from './context.ts'
import { ImageGrid } from './ImageGrid.tsx'
import { scoreOf } from './images.ts'

const pageSize = 10

/** A part of the line opens on the review page, which has all its views. */
function LinePart({ part }: { part: ScoredPart }) {
  const { id, serial } = part
  return (
    <a className="collection-tile" href={href('results', { serial, id })} target="_blank">
      <QueuedImage lazy alt="" src={previewURL(id, 240)} />
      <span className="caption">
        <span>{serial || id.slice(0, 8)}</span> <b>{scoreOf({ score: plottedScore(part) })}</b>
      </span>
    </a>
  )
}

/** The images behind a bar or a figure of the chart. */
export function PartImages({ label, parts }: { label: string; parts: ScoredPart[] }) {
  const text = useTexts(texts)
  const { entries } = useShownSet()
  const [limit, setLimit] = useState(pageSize)
  const ids = new Set(parts.map(({ id }) => id))
  const ofLine = parts.filter(({ source }) => source === 'SCORE_SOURCE_LINE')
  for (const { id } of ofLine) ids.delete(id)
  return (
    <>
      <ImageGrid {...{ label, pageSize }} entries={entries.filter(({ part }) => ids.has(part!))} />
      {ofLine.length > 0 && (
        <ul className="collection-grid" aria-label={label}>
          {ofLine.slice(0, limit).map((part) => (
            <li key={part.id}>
              <LinePart part={part} />
            </li>
          ))}
        </ul>
      )}
      {ofLine.length > limit && (
        <Button onClick={() => setLimit(limit + pageSize)}>
          {text.showMore(ofLine.length - limit)}
        </Button>
      )}
    </>
  )
}
