import { useTexts } from '../../../../ui/useTexts.ts'
import { colourOf } from './BoxCanvas.tsx'
import { classKeys } from './boxes.ts'
import { texts } from './i18n/index.ts'

interface Props {
  classes: string[]
  /** The class of the selected box, or else of the next one. */
  current: string
  countOf(name: string): number
  onChosen(name: string): void
  onRenamed(from: string, to: string): void
  onAdd(): void
}

/** The classes of the parts, each with its key, its name, and its number of boxes in the image that is shown. */
export function PartClasses({ classes, current, countOf, onChosen, onRenamed, onAdd }: Props) {
  const text = useTexts(texts)
  const rename = (from: string, field: HTMLInputElement) => {
    const to = field.value.trim()
    if (to && !classes.includes(to)) onRenamed(from, to)
    else field.value = from
  }
  return (
    <div className="part-classes" role="group" aria-label={text.classes}>
      {classes.map((name, i) => (
        <div key={name} className="field">
          <button
            className="button-secondary"
            aria-label={text.useClass(name, classKeys[i])}
            aria-pressed={name === current}
            style={{ borderInlineStartColor: colourOf(i) }}
            onClick={() => onChosen(name)}
          >
            {classKeys[i]}
          </button>
          <input
            aria-label={text.className(i + 1)}
            defaultValue={name}
            spellCheck={false}
            onBlur={({ target }) => rename(name, target)}
            onKeyDown={({ key, currentTarget }) => key === 'Enter' && currentTarget.blur()}
          />
          <span>{countOf(name)}</span>
        </div>
      ))}
      {classes.length < classKeys.length && (
        <button className="button-secondary" onClick={onAdd}>
          {text.addClass}
        </button>
      )}
    </div>
  )
}
