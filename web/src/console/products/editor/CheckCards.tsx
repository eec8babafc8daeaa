// The answers to "What do you want to check?", each with a small picture.
import { useApp } from '../../../app/context.ts'
import { useAddon } from '../../addons/Addon.tsx'
import './cards.css'
import { cardsIn } from './toolKinds.ts'
import { texts as printTexts } from './tools/text/i18n/index.ts'

/** The name of a card. */
export type CheckKind = string

export const CardPicture = ({ picture = {} }: { picture?: Record<string, string | undefined> }) => (
  <svg className="card-picture" viewBox="0 0 96 56" aria-hidden="true">
    {Object.entries(picture).map(([role, path]) => (
      <path key={role} data-role={role} d={path} />
    ))}
  </svg>
)

export function CheckCards({
  unavailable = {},
  onChosen,
}: {
  /** Why the cards of a kind of tool cannot be chosen, by the name of that kind. */
  unavailable?: Record<string, string>
  onChosen(kind: CheckKind): void
}) {
  const { language } = useApp()
  const { loaded, installed } = useAddon('text')
  const obstacleTo = (kind: CheckKind) =>
    kind === 'print' && loaded && !installed ? printTexts[language].notInstalled : undefined
  return (
    <div className="check-cards">
      {cardsIn(language)
        .filter(({ picture }) => picture)
        .map(({ name, kind, picture, title, example }) => (
          <button
            key={name}
            type="button"
            disabled={kind in unavailable}
            onClick={() => onChosen(name)}
          >
            <CardPicture picture={picture} />
            <b>{title}</b>{' '}
            <span className="muted">{unavailable[kind] ?? obstacleTo(name) ?? example}</span>
          </button>
        ))}
    </div>
  )
}
