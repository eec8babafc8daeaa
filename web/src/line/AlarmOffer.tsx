// Offers the alarms about lost parts, if one of them would have been raised in the period.
import { useState } from 'react'
import { call, nonEmpty } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { canChangeRecipes } from '../auth/api.ts'
import { usePolled, useRequest } from '../ui/hooks.ts'
import type { Identity } from '../wire.gen.ts'
import type { LineData } from './api.ts'
import { lostCount } from './format.ts'

const lossKinds = ['not_judged', 'low_yield']
/** The node reads the period's parts for each answer, so the page asks seldom. Milliseconds. */
const pollInterval = 120_000

/** Adds a rule for the line to each kind that has none there. A kind that somebody has turned off stays off. */
async function turnOn(line: string, by: string, reason: string) {
  const { rules, clearAfter, revision, defaults } = await call('GET /v1/alarms/rules')
  const hasRule = (kind: string) =>
    rules.some((it) => it.kind === kind && !it.station && ['', line].includes(it.line))
  const added = defaults
    .filter(({ kind }) => lossKinds.includes(kind) && !hasRule(kind))
    .map((rule) => ({ ...rule, line, disabled: false }))
  await call('POST /v1/alarms/rules', {
    body: {
      rules: [...rules, ...added],
      clearAfter: clearAfter ?? undefined,
      base: revision,
      by,
      reason,
    },
  })
}

export function AlarmOffer({ data, identity }: { data: LineData; identity: Identity }) {
  const { t, operator } = useApp()
  const text = t.losses.offer
  const { line, station, from, to } = data.filter
  const lost = lostCount(data.losses.total)
  const query = nonEmpty({ line, station, from, to })
  const { value: rules = [] } = usePolled(
    async () => (line && lost ? (await call('GET /v1/alarms/suggestions', { query })).rules : []),
    pollInterval,
    // It also asks at once whenever the losses have grown by a fifth.
    Math.floor(Math.log(lost) / Math.log(1.2)),
  )
  const [isOn, setIsOn] = useState(false)
  const { busy, error, run } = useRequest()
  if (isOn) {
    return (
      <p className="line-offer" role="status">
        {text.done}
      </p>
    )
  }
  if (!rules.length) return null
  const findings = rules.map(({ kind, count, of, percent = 0 }) =>
    kind === 'not_judged' ? text.notJudged(count) : text.lowYield(percent, of),
  )
  return (
    <div className="line-offer">
      <p>{[...findings, text.off].join(' ')}</p>
      {canChangeRecipes(identity) ? (
        <button
          className="button-secondary"
          disabled={busy}
          onClick={() => run(() => turnOn(line!, operator, text.reason).then(() => setIsOn(true)))}
        >
          {text.turnOn}
        </button>
      ) : (
        <p>{text.askEngineer}</p>
      )}
      {error && <p role="alert">{error}</p>}
    </div>
  )
}
