// What the page asks when two people decide about one board.
import { standing, type Board, type Word } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { Mark, Said } from '../ui/badges.tsx'
import type { Saying } from '../state/outbox.ts'
import type { Overruling } from '../state/snapshot.ts'
import { Words } from '../details/DetailsPanel.tsx'

/** The board changed between a decision and its arrival at the node. */
export function StaleDialog({ saying, board }: { saying: Saying; board: Board }) {
  const { t, station } = useStation()
  const again = () => station.lookAgain(saying)
  return (
    <Dialog title={t.stale} onClose={again} className="small" firm>
      <Comparison board={board} theirs={standing(board.words)} mine={saying.words[0]} />
      <p>{t.staleNext}</p>
      <button className="go" onClick={again}>
        {t.lookAgain}
      </button>
    </Dialog>
  )
}

/** The first button has the focus, so that Enter overrules nobody. */
export function OverruleDialog({ board, theirs, words }: Overruling) {
  const { t, station } = useStation()
  return (
    <Dialog title={t.overrule} onClose={() => station.overrule(false)} className="small" firm>
      <Comparison board={board} theirs={theirs} mine={words[0]} />
      <div className="choices">
        <button className="go" onClick={() => station.overrule(false)}>
          {t.keepTheirs}
        </button>
        <button className="plain" onClick={() => station.overrule(true)}>
          {t.recordMine}
        </button>
      </div>
    </Dialog>
  )
}

function Comparison({ board, theirs, mine }: { board: Board; theirs: Word[]; mine: Word }) {
  const { t } = useStation()
  return (
    <>
      <p className="choices">
        <b>{board.result.frame?.serial || t.noSerial}</b>
        <Mark verdict={board.verdict} />
      </p>
      <Words board={board} words={theirs} />
      <section>
        <h2>{t.yours}</h2>
        <Said kind={mine.kind} />
      </section>
    </>
  )
}
