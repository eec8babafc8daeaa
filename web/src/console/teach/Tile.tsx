import type { ScreenedImage } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { Caption, Preview } from './Preview.tsx'
import type { Sample } from './samples.ts'

interface Props {
  sample: Sample
  screened?: ScreenedImage
  onChoose(good: boolean): void
}

/** A training image with its warnings, and the choice whether to learn it. */
export function Tile({ sample, screened, onChoose }: Props) {
  const text = useTexts(texts)
  const refused = screened?.learned === false
  const good = sample.good && !refused
  return (
    <li className={`${good ? '' : 'excluded'} ${screened?.warnings.length ? 'warned' : ''}`}>
      <Preview sample={sample} screened={screened} />
      <Caption sample={sample} screened={screened} />
      <div className="teach-choice" role="group" aria-label={sample.name}>
        <button
          className="tool-button"
          aria-pressed={good}
          disabled={refused}
          onClick={() => onChoose(true)}
        >
          {text.good}
        </button>
        <button className="tool-button" aria-pressed={!good} onClick={() => onChoose(false)}>
          {text.leaveOut}
        </button>
      </div>
    </li>
  )
}
