// The answers to "What do you want to check?", and the checks among which each answer then lets a person choose.
import { useApp } from '../../../app/context.ts'
import { useTexts } from '../../ui/useTexts.ts'
import './cards.css'
import { texts } from './i18n/index.ts'
import { allChecks, checksOf, type Card, type Check } from './toolKinds.ts'

/** The name of a check. */
export type CheckKind = string

const Picture = ({ picture = {} }: Pick<Check, 'picture'>) => (
  <svg className="card-picture" viewBox="0 0 96 56" aria-hidden="true">
    {Object.entries(picture).map(([role, path]) => (
      <path key={role} data-role={role} d={path} />
    ))}
  </svg>
)

const firstChecks = allChecks.filter((it) => it === checksOf(it.card)[0])

interface CardsProps {
  /** Why a card cannot be chosen. */
  unavailable?: Partial<Record<Card, string>>
  /** Gets the card's first check. */
  onChosen(check: CheckKind): void
}

export function CheckCards({ unavailable = {}, onChosen }: CardsProps) {
  const { cards } = useTexts(texts)
  return (
    <div className="check-cards">
      {firstChecks.map(({ name, card, picture }) => (
        <button key={card} disabled={card! in unavailable} onClick={() => onChosen(name)}>
          <Picture picture={picture} />
          <b>{cards[card!].question}</b>{' '}
          <span className="muted">{unavailable[card!] ?? cards[card!].example}</span>
        </button>
      ))}
    </div>
  )
}

interface ChoicesProps {
  checks: typeof allChecks
  chosen?: CheckKind
  disabled?: boolean
  onChosen(check: CheckKind): void
}

export function CheckChoices({ checks, chosen, disabled, onChosen }: ChoicesProps) {
  const { language } = useApp()
  return (
    <div className="check-choices">
      {checks.map(({ name, kind, picture }) => {
        const { title, example } = kind.texts[language].checks[name]
        return (
          <button
            key={name}
            aria-pressed={name === chosen}
            disabled={disabled}
            onClick={() => onChosen(name)}
          >
            <Picture picture={picture} />
            <b>{title}</b> <span className="muted">{example}</span>
          </button>
        )
      })}
    </div>
  )
}
