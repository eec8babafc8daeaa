import { AlarmBar } from '../alarms/AlarmBar.tsx'
import { formatTime } from '../i18n/index.ts'
import { EngineerDetails } from '../ui/EngineerDetails.tsx'
import type { Identity } from '../wire.gen.ts'
import { useApp } from './context.ts'
import { Takeover } from './Takeover.tsx'
import { WaitingBoards } from './WaitingBoards.tsx'

/** Everything that is wrong at present, and what to do about it. */
export function Banner({
  identity,
  inConsole,
  withSetup,
}: {
  identity?: Identity | null
  inConsole: boolean
  /** Also names the stations in setup mode. A product's page shows its own stations, and needs the height. */
  withSetup: boolean
}) {
  return (
    <div className="banner" role="alert">
      <NodeProblem inConsole={inConsole} />
      {identity && <Takeover />}
      <OthersDecisions />
      <RefusedDecisions />
      {identity && <AlarmBar key={identity.name} identity={identity} withSetup={withSetup} />}
      <WaitingBoards />
    </div>
  )
}

function NodeProblem({ inConsole }: { inConsole: boolean }) {
  const { t, snapshot, store, language, isEngineer } = useApp()
  const { unreachableSince, readiness } = snapshot
  if (unreachableSince) {
    return (
      <p>
        <b>{t.unreachableSince(formatTime(unreachableSince, language))}</b> {t.unreachableHint}{' '}
        <button
          className="button-secondary"
          onClick={() => store.dispatch({ type: 'retryPressed' })}
        >
          {t.tryAgain}
        </button>
      </p>
    )
  }

  if (!readiness || readiness.ready || inConsole) return null
  if (readiness.fresh) {
    return (
      <p className="fresh">
        {t.firstStart.noProduct}
        {isEngineer && (
          <a className="tool-button button-secondary" href="#start">
            {t.firstStart.getStarted}
          </a>
        )}
      </p>
    )
  }
  return (
    <div>
      <b>{t.nodeNotReady}</b> {t.nodeNotReadyHint}
      <EngineerDetails messages={readiness.reasons} />
    </div>
  )
}

function OthersDecisions() {
  const { t, snapshot } = useApp()
  const operators = snapshot.othersDecisions.map((decision) => decision.operator)
  const countOf = (operator: string) => operators.filter((name) => name === operator).length
  return [...new Set(operators)].map((operator) => (
    <p key={operator}>{t.unsentByOther(countOf(operator), operator)}</p>
  ))
}

function RefusedDecisions() {
  const { t, snapshot, store } = useApp()
  const refused = snapshot.refusedDecisions
  if (refused.length === 0) return null
  return (
    <div>
      <b>{t.refused(refused.length)}</b>
      <ul>
        {refused.map(({ id, dispositions, refusal }) => (
          <li key={id}>
            {t.decisionKinds[dispositions[0].kind]}: {refusal}{' '}
            <button
              className="button-secondary"
              onClick={() => store.dispatch({ type: 'decisionDiscarded', decisionID: id })}
            >
              {t.discard}
            </button>
          </li>
        ))}
      </ul>
      <button className="button-secondary" onClick={() => store.dispatch({ type: 'retryPressed' })}>
        {t.sendAgain}
      </button>
    </div>
  )
}
