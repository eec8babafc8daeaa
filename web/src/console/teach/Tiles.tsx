import { isDue, isDueForTeaching } from '../collection/additions.ts'
import { ImageNotes } from '../collection/ImageNotes.tsx'
import { ErrorText } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { Caption, Preview } from './Preview.tsx'
import type { Sample } from './samples.ts'
import type { Teaching } from './useTeaching.ts'

export const advisedImages = 20

/** The samples, with those first that need a look. With `countsObjects`, an image may show many parts. */
export function Tiles({
  teaching,
  countsObjects,
}: {
  teaching: Teaching
  countsObjects?: boolean
}) {
  const text = useTexts(texts)
  const { samples, good, problem, screened } = teaching
  const warnings = (sample: Sample) => screened(sample)?.warnings.length ?? 0
  const isBad = (sample: Sample) => Number(sample.label === 'bad')
  const doubt = (sample: Sample) => (screened(sample)?.score ?? 0) * (isBad(sample) ? -1 : 1)
  return (
    <>
      {problem && (
        <p className="hint" role="alert">
          {problem}
        </p>
      )}
      <ImageNotes
        product={teaching.product}
        sends={teaching.isReleased ? isDue : isDueForTeaching}
      />
      <ErrorText error={teaching.correction.error} />
      <ul className="teach-tiles">
        {samples
          .toSorted(
            (a, b) =>
              Number(a.isReserved) - Number(b.isReserved) ||
              warnings(b) - warnings(a) ||
              isBad(b) - isBad(a) ||
              doubt(b) - doubt(a),
          )
          .map((sample) => (
            <Tile key={sample.id} sample={sample} teaching={teaching} />
          ))}
      </ul>
      {!countsObjects && good.length > 0 && good.length < advisedImages && (
        <p className="muted">{text.fewImages}</p>
      )}
    </>
  )
}

/** A training image with its warnings, and the choice of its label. */
function Tile({ sample, teaching }: { sample: Sample; teaching: Teaching }) {
  const text = useTexts(texts)
  const screened = teaching.screened(sample)
  const isLeftOut = screened?.learned === false && teaching.isCurrent
  return (
    <li
      className={`is-${isLeftOut ? 'out' : sample.label} ${screened?.warnings.length ? 'warned' : ''}`}
    >
      <button title={text.enlarge} onClick={() => teaching.show([sample])}>
        <Preview sample={sample} screened={screened} boxes={sample.boxes} />
      </button>
      <Caption sample={sample} screened={screened} />
      {sample.isReserved && <span className="muted">{text.reserved}</span>}
      {isLeftOut && <span className="muted">{text.notTaught}</span>}
      <div className="teach-choice" role="group" aria-label={sample.name}>
        {(['good', 'bad'] as const).map((label) => (
          <button
            key={label}
            className="tool-button"
            aria-pressed={label === sample.label}
            onClick={() => teaching.relabel(sample, label)}
          >
            {text.labels[label]}
          </button>
        ))}
        {sample.isOwn && (
          <button className="tool-button" onClick={() => teaching.remove([sample.id])}>
            {text.remove}
          </button>
        )}
      </div>
    </li>
  )
}
