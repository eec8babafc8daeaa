import { Fold } from '../../ui/Fold.tsx'
import { PartImages } from '../collection/PartImages.tsx'
import type { ClassScores, Rate } from '../../wire.gen.ts'
import { texts } from './i18n/index.ts'
import type { Outcome } from './outcome.ts'
import { useTexts } from '../ui/useTexts.ts'

/** The figures that must not grow unnoticed. */
export const risks = ['missed', 'onlyByOthers', 'falseRejects', 'undecidedReleased'] as const

/** These figures have a row only where they are not zero. */
const optionalRows = ['unknown', 'onlyByOthers']

export function OutcomeTable({ current, draft }: { current: Outcome; draft: Outcome }) {
  const text = useTexts(texts)
  const trend = (name: keyof Outcome) => {
    const more = (draft[name].length - current[name].length) * (name === 'saved' ? -1 : 1)
    if (more === 0 || ['pass', 'review', 'fail'].includes(name)) return undefined
    return more > 0 ? 'worse' : 'better'
  }
  return (
    <>
      <table>
        <thead>
          <tr>
            <th scope="col">{text.parts}</th>
            <th scope="col">{text.current}</th>
            <th scope="col">{text.draft}</th>
          </tr>
        </thead>
        <tbody>
          {(Object.keys(draft) as (keyof Outcome)[]).map(
            (name) =>
              (!optionalRows.includes(name) || current[name].length + draft[name].length > 0) && (
                <tr key={name} data-figure={name}>
                  <th scope="row">{text.figure[name]}</th>
                  <td>{current[name].length}</td>
                  <td className={trend(name)}>{draft[name].length}</td>
                </tr>
              ),
          )}
        </tbody>
      </table>
      <p className="muted">{text.onlyKnown}</p>
      {risks.map(
        (name) =>
          draft[name].length > 0 && (
            <Fold key={name} title={`${text.figure[name]} (${draft[name].length})`}>
              <PartImages label={text.figure[name]} parts={draft[name]} />
            </Fold>
          ),
      )}
    </>
  )
}

const percent = (share: number) => (100 * share).toFixed(1)

/** The node's estimates from weighted spot checks. */
export function EscapeRates({ scores: { current, proposal } }: { scores: ClassScores }) {
  const text = useTexts(texts).escapes
  if (current.escapes.of === 0) return <p>{text.unknown}</p>
  const format = ({ value, low, high }: Rate) =>
    text.rate(percent(value), percent(low), percent(high))
  return (
    <p>
      {text.current(format(current.escapes))} {proposal && text.proposed(format(proposal.escapes))}
    </p>
  )
}
