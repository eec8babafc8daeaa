import type { MouseEvent } from 'react'
import { useApp } from './context.ts'
import { navigate } from './route.ts'

/** The page shows this command if the node's message names it. */
const removeCommand = 'assay hermes remove'

/** A decision can end the wait of a board that has one of these reasons. */
const reviewableReasons = ['REVIEW', 'GOOD_ONLY', 'INTERLOCK']

function showBoard(event: MouseEvent<HTMLButtonElement>, serial: string): void {
  event.currentTarget.blur()
  navigate('results', { serial })
}

/** The boards that block a Hermes line. A reason without a text of its own shows the node's message. */
export function WaitingBoards() {
  const { snapshot, t } = useApp()
  if (snapshot.unreachableSince) return null

  const reasons: Record<string, string | undefined> = t.waitingBoard.reasons
  return snapshot.readiness?.waiting?.map(({ line, station, serial = '', reason, detail = '' }) => (
    <p key={`${line}/${station}`} title={detail}>
      <b>{t.waitingBoard.title(serial, `${line}/${station}`)}</b> {reasons[reason] ?? detail}{' '}
      {detail.includes(removeCommand) && (
        <>
          {t.waitingBoard.afterRemoval} <code>{removeCommand}</code>
        </>
      )}
      {reviewableReasons.includes(reason) && (
        <button className="button-secondary" onClick={(event) => showBoard(event, serial)}>
          {t.waitingBoard.open}
        </button>
      )}
    </p>
  ))
}
