import { href } from '../app/route.ts'
import { plotted, type Outcome } from './outcome.ts'
import { useText } from './text.ts'

/** The figures that must not grow unnoticed. */
export const risks = ['missed', 'onlyByOthers', 'falseRejects', 'undecidedReleased'] as const

/** These figures have a row only where they are not zero. */
const rare = ['unknown', 'onlyByOthers']

const listed = 8

export function Figures({ now, draft }: { now: Outcome; draft: Outcome }) {
  const x = useText()
  const trend = (name: keyof Outcome) => {
    const more = (draft[name].length - now[name].length) * (name === 'saved' ? -1 : 1)
    return more === 0 || ['pass', 'review', 'fail'].includes(name)
      ? undefined
      : more > 0
        ? 'worse'
        : 'better'
  }
  return (
    <>
      <table>
        <thead>
          <tr>
            <th scope="col">{x.parts}</th>
            <th scope="col">{x.current}</th>
            <th scope="col">{x.draft}</th>
          </tr>
        </thead>
        <tbody>
          {(Object.keys(draft) as (keyof Outcome)[]).map(
            (name) =>
              (!rare.includes(name) || now[name].length + draft[name].length > 0) && (
                <tr key={name} data-figure={name}>
                  <th scope="row">{x.figure[name]}</th>
                  <td>{now[name].length}</td>
                  <td className={trend(name)}>{draft[name].length}</td>
                </tr>
              ),
          )}
        </tbody>
      </table>
      <p className="dim">{x.onlyKnown}</p>
      {risks.map(
        (name) =>
          draft[name].length > 0 && (
            <details key={name}>
              <summary>
                {x.figure[name]} ({draft[name].length})
              </summary>
              {draft[name].slice(0, listed).map((p) => (
                <a
                  key={p.id}
                  href={href('results', { serial: p.serial, id: p.id })}
                  target="_blank"
                >
                  {p.serial || p.id.slice(0, 8)}
                  <span>{plotted(p) < 0 ? '–' : plotted(p).toFixed(3)}</span>
                </a>
              ))}
              {draft[name].length > listed && (
                <p className="dim">{x.more(draft[name].length - listed)}</p>
              )}
            </details>
          ),
      )}
    </>
  )
}
