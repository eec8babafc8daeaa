import { useState } from 'react'
import { classExampleURL } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import { timeOfClick } from '../state/display.ts'
import type { CalledDefect, ReviewItem } from '../state/item.ts'
import { noClass, type Keyed } from '../state/sortChoices.ts'
import { QueuedImage } from '../ui/QueuedImage.tsx'
import type { SortClass } from '../wire.gen.ts'

/** Device pixels. */
const exampleWidth = 192

/** The answer "None of these". */
export const noneOfThese = { name: noClass, number: 0, pass: false, passes: false, key: 'V' }

interface Props {
  item: ReviewItem
  defect: CalledDefect
  choices: Keyed<SortClass>[]
  onGive(given: Keyed<SortClass>, at: number): void
}

/** Gives a classifier's region its class, with one key or one tap. The likeliest classes come first. */
export function SortBar({ item, defect, choices, onGive }: Props) {
  const { t } = useApp()
  const { likeliest = [], unsure = '' } = defect.classEvidence ?? {}
  const rankOf = ({ number }: SortClass) =>
    likeliest.includes(number) ? likeliest.indexOf(number) : likeliest.length
  const nearest = choices.find((it) => it.number === likeliest[0])
  const reasons: Record<string, (nearest: string) => string> = t.unsureReasons
  return (
    <div className="sort-bar" role="group" aria-label={t.whichClass}>
      <div>
        <h1>{t.whichClass}</h1>{' '}
        <span>{Object.hasOwn(reasons, unsure) && reasons[unsure](nearest?.name ?? '')}</span>
      </div>
      {[...choices.toSorted((a, b) => rankOf(a) - rankOf(b)), noneOfThese].map((it) => (
        <button
          key={`${item.id} ${defect.tool} ${it.number}`}
          className={`key-button ${it.passes ? 'good' : 'bad'}`}
          onClick={(event) => onGive(it, timeOfClick(event))}
        >
          {it.key && <kbd>{it.key}</kbd>}
          {it !== noneOfThese && (
            <Example url={classExampleURL(item.id, defect.tool, it.number, exampleWidth)} />
          )}
          <span>
            {it === noneOfThese ? t.noneOfThese : it.name}
            <small>{t.verdicts[it.passes ? 'PASS' : 'FAIL']}</small>
            {it === nearest && <small>{t.likeliest}</small>}
          </span>
        </button>
      ))}
    </div>
  )
}

/** A class has no example if its model version has been removed. */
function Example({ url }: { url: string }) {
  const [failed, setFailed] = useState(false)
  if (failed) return null
  return <QueuedImage lazy src={url} alt="" onError={() => setFailed(true)} />
}
