// The answers to "What do you want to check?", each with a small picture.
import { useAddon } from '../../addons/Addon.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import './cards.css'
import { texts } from './i18n/index.ts'

const disc = (x: number, y: number, r: number) =>
  `M${x - r},${y}a${r},${r} 0 1 0 ${2 * r},0a${r},${r} 0 1 0 ${-2 * r},0`
const plate = 'M14,8h68v40h-68z'
const tablets = [
  disc(26, 17, 8),
  disc(48, 17, 8),
  disc(70, 17, 8),
  disc(26, 39, 8),
  disc(48, 39, 8),
]

/** The paths of each picture, by their class. */
const pictures = {
  surface: { part: plate, ink: 'M48,20l6,7l-2,3l8,7', fault: 'M42,15h24v27h-24z' },
  dimension: {
    part: disc(48, 28, 23) + disc(48, 28, 12),
    found: 'M25,16v24M71,16v24M26,28h44M31,24l-5,4l5,4M65,24l5,4l-5,4',
  },
  count: { part: tablets.join(''), found: tablets.join(''), fault: disc(70, 39, 8) },
  presence: {
    part: plate + disc(64, 28, 4),
    ink: `${disc(32, 28, 7)}M29,28h6M32,25v6`,
    found: 'M20,16h24v24h-24z',
    fault: 'M52,16h24v24h-24z',
  },
  colour: { red: disc(30, 28, 15), orange: disc(66, 28, 15), fault: 'M48,10h36v36h-36z' },
  print: {
    part: plate,
    ink: 'M26,22v12h7M38,22h7v12h-7zM49,22h8M53,22v12M64,22h7l-5,12',
    found: 'M20,16h56v24h-56z',
  },
  code: {
    part: plate,
    ink: 'M27,18v20M29,18v20M35,18v20M40,18v20M42,18v20M44,18v20M51,18v20M56,18v20M58,18v20M64,18v20M69,18v20',
    found: 'M21,13h54v30h-54z',
  },
  model: {
    found: 'M24,18L48,10L72,28L48,46L24,38L48,28L24,18L48,46M24,38L48,10M48,28H72',
    part:
      disc(24, 18, 6) +
      disc(24, 38, 6) +
      disc(72, 28, 6) +
      [10, 28, 46].map((y) => disc(48, y, 6)).join(''),
  },
}

export type CheckKind = keyof typeof pictures

export const checkKinds = Object.keys(pictures) as CheckKind[]

export function CheckCards({
  except,
  onChosen,
}: {
  except?: CheckKind
  onChosen(kind: CheckKind): void
}) {
  const text = useTexts(texts)
  const { loaded, installed } = useAddon('text')
  const hintOf = (kind: CheckKind) =>
    kind === 'print' && loaded && !installed ? text.print.notInstalled : text.cards[kind].example
  return (
    <div className="check-cards">
      {checkKinds
        .filter((kind) => kind !== except)
        .map((kind) => (
          <button key={kind} type="button" onClick={() => onChosen(kind)}>
            <svg viewBox="0 0 96 56" aria-hidden="true">
              {Object.entries(pictures[kind]).map(([role, path]) => (
                <path key={role} data-role={role} d={path} />
              ))}
            </svg>
            <b>{text.cards[kind].title}</b> <span className="muted">{hintOf(kind)}</span>
          </button>
        ))}
    </div>
  )
}
