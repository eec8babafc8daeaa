import { useTexts } from '../../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

const bracket = 'M-17-13H17V-1H-3V13H-17ZM-13-6a3 3 0 1 0 6 0a3 3 0 1 0-6 0'

/** Each picture shows two good parts on a belt: identical brackets, or beans that differ. */
const parts = {
  none: [bracket, bracket],
  rigid: [bracket, bracket],
  silhouette: [
    'M-17 0C-17-14-4-13 3-10S18-11 17 1 4 13-3 11-17 12-17 0Z',
    'M-16 3C-19-9-8-13-2-6S16-14 17-2 8 12 0 12-14 11-16 3Z',
  ],
}
const turns = [-12, 28]

/** Offers a fixed position and the two locators, by the kind of part that each is for. */
export function LocatorChoice(props: { align: string; onChosen(align: string): void }) {
  const text = useTexts(texts)
  return (
    <div className="check-choices locator-choice">
      {(['none', 'rigid', 'silhouette'] as const).map((align) => (
        <button
          key={align}
          aria-pressed={align === props.align}
          onClick={() => align !== props.align && props.onChosen(align)}
        >
          <svg viewBox="0 0 120 60" aria-hidden="true">
            {turns.map((turn, i) => (
              <g
                key={turn}
                transform={`translate(${32 + 56 * i} 30) rotate(${align === 'none' ? 0 : turn})`}
              >
                <path d={parts[align][i]} fillRule="evenodd" />
                <rect x="-22" y="-17" width="44" height="34" />
              </g>
            ))}
          </svg>
          <b>{text.locatorFor[align]}</b>
          <small>{text.locatorExamples[align]}</small>
        </button>
      ))}
    </div>
  )
}
