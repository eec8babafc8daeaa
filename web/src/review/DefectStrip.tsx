import type { Board, Call } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Said } from '../ui/badges.tsx'
import { Crop } from './QueueList.tsx'

/** The defects of the board as a strip of crops. */
export function Strip({ board, call }: { board: Board; call: number }) {
  const { station, t, name } = useStation()
  const { calls } = station.said(board)
  if (!board.calls.length)
    return (
      <div className="strip">
        <p className="dim">{t.noDefects}</p>
      </div>
    )
  return (
    <div className="strip" role="group" aria-label={t.defects}>
      {board.calls.map((c, i) => (
        <button
          key={i}
          className="def"
          data-class={c.class}
          aria-current={i === call}
          aria-label={`${t.defect(i + 1)}: ${name(board, c.class)}`}
          ref={(el) => {
            if (i === call) el?.scrollIntoView?.({ block: 'nearest', inline: 'nearest' })
          }}
          onClick={() => station.chooseCall(i)}
        >
          <span className="n">{i + 1}</span>
          <Crop board={board} box={c.box} />
          <span>
            <span className="c">{name(board, c.class)}</span>
            <span className="d">
              {calls[i] ? (
                <Said kind={calls[i].kind} />
              ) : (
                <>
                  <Meter board={board} call={c} />
                  <span>{c.score.toFixed(2)}</span>
                </>
              )}
            </span>
          </span>
        </button>
      ))}
    </div>
  )
}

/** The score, and from where on the recipe has somebody look, or fails the board. */
function Meter({ board, call: c }: { board: Board; call: Call }) {
  const rule = useStation().station.ruleOf(board, c.class)
  return (
    <span className={`meter on-${c.verdict}`}>
      <i style={{ width: `${c.score * 100}%` }} />
      {rule &&
        [rule.reviewAt, rule.rejectAt]
          .filter((at) => at <= 1)
          .map((at, i) => <u key={i} style={{ left: `${at * 100}%` }} />)}
    </span>
  )
}
