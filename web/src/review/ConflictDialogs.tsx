// What the page asks when two people decide on one result.
import { useApp } from '../app/context.ts'
import { DispositionList } from '../details/DispositionList.tsx'
import { activeDispositions, type Disposition, type ReviewItem } from '../state/item.ts'
import { findItem } from '../state/queue.ts'
import type { OverrulePrompt, PendingDecision } from '../state/state.ts'
import { DispositionBadge } from '../ui/badges.tsx'
import { PartBadge } from '../ui/stops.tsx'
import { Dialog } from '../ui/Dialog.tsx'

export function ConflictDialogs() {
  const { overrulePrompt, staleDecisions, queue } = useApp().snapshot
  if (overrulePrompt) return <OverruleDialog prompt={overrulePrompt} />

  const stale = staleDecisions.find(({ recorded }) => !recorded) ?? staleDecisions.at(0)
  const item = stale && findItem(queue, stale.resultID)
  return item && <StaleDialog key={stale.id} decision={stale} item={item} />
}

/** The result changed between a decision and its arrival at the node. */
function StaleDialog({ decision, item }: { decision: PendingDecision; item: ReviewItem }) {
  const { t, store } = useApp()
  const dismiss = () => store.dispatch({ type: 'staleDecisionDismissed', decision })
  return (
    <Dialog title={t.stale} onClose={dismiss} className="small" persistent>
      <Conflict
        item={item}
        theirs={activeDispositions(item.dispositions)}
        mine={decision.dispositions[0]}
      />
      <p>{decision.recorded ? t.staleRecorded : t.staleHint}</p>
      <button className="button-primary" onClick={dismiss}>
        {t.lookAgain}
      </button>
    </Dialog>
  )
}

/** The first button has the focus, so that Enter overrules nobody. */
function OverruleDialog({ prompt }: { prompt: OverrulePrompt }) {
  const { t, store } = useApp()
  const answer = (confirmed: boolean) => store.dispatch({ type: 'overruleAnswered', confirmed })
  return (
    <Dialog
      title={prompt.contradicts ? t.overrule : t.finishedByAnother}
      onClose={() => answer(false)}
      className="small"
      persistent
    >
      <Conflict item={prompt.item} theirs={prompt.theirs} mine={prompt.mine[0]} />
      <div className="choices">
        <button className="button-primary" onClick={() => answer(false)}>
          {t.keepTheirs}
        </button>
        <button className="button-secondary" onClick={() => answer(true)}>
          {prompt.contradicts ? t.recordMine : t.addMine}
        </button>
      </div>
    </Dialog>
  )
}

function Conflict({
  item,
  theirs,
  mine,
}: {
  item: ReviewItem
  theirs: Disposition[]
  mine: Disposition
}) {
  const { t } = useApp()
  return (
    <>
      <p className="choices">
        <b>{item.result.frame?.serial || t.noSerial}</b>
        <PartBadge result={item.result} />
      </p>
      <DispositionList item={item} dispositions={theirs} />
      <section>
        <h2>{t.yourDecision}</h2>
        <DispositionBadge kind={mine.kind} />
      </section>
    </>
  )
}
