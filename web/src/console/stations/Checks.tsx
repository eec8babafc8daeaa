// A station's checks with master parts, the way out of a stop, and the suspect parts.
import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import type { Challenge, FreeSuspectsRequest, Station, SuspectRange } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Note, Status, type Tone } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, nameOf, stationQuery } from './api.ts'
import { texts } from './i18n/index.ts'

const tones: Record<string, Tone> = { good: 'good', due: 'warning', overdue: 'bad', failed: 'bad' }

/** Makes the dry run of a containment of a range, and applies it. */
async function hold(station: Station, { from, to }: SuspectRange, by: string, reason: string) {
  const scope = { ...nameOf(station), from, to }
  const { id } = await call('POST /v1/containments', { body: { scope, by } })
  const path = { id }
  const applyWhenPlanned = async (): Promise<unknown> => {
    const { state } = await call('GET /v1/containments/{id}', { path })
    if (state !== 'CONTAINMENT_STATE_PLANNING') {
      return call('POST /v1/containments/{id}/apply', { path, body: { by, reason } })
    }
    await new Promise((resolve) => setTimeout(resolve, 300))
    return applyWhenPlanned()
  }
  await applyWhenPlanned()
}

function Suspects(props: { station: Station; range: SuspectRange; onChanged(): void }) {
  const { station, range, onChanged } = props
  const { isEngineer, operator: by } = useApp()
  const text = useTexts(texts).checks
  const [action, setAction] = useState<'hold' | 'free'>()
  const summary = text.suspect(formatDateTime(range.from!), formatDateTime(range.to!))
  const submit = async (reason: string) => {
    const request: FreeSuspectsRequest = { ...nameOf(station), id: range.id, reason, by }
    if (action === 'hold') await hold(station, range, by, reason)
    else await call('POST /v1/challenges/free', { body: request })
    onChanged()
  }
  return (
    <>
      <Note tone="warning">
        <b>{summary}</b> {text.suspectRemedy}
        <p>
          <NodeText>{range.failure}</NodeText>
        </p>
      </Note>
      {isEngineer && (
        <div className="button-row">
          {(['hold', 'free'] as const).map((it) => (
            <button key={it} className="button-secondary" onClick={() => setAction(it)}>
              {text[it].title}
            </button>
          ))}
        </div>
      )}
      {action && (
        <FormDialog
          title={text[action].title}
          submit={text[action].action}
          withReason
          onSubmit={submit}
          onClose={() => setAction(undefined)}
        >
          <p>{summary}</p>
          <Note tone="warning">{text[action].effect}</Note>
        </FormDialog>
      )}
    </>
  )
}

export function Checks({ station, onChanged }: { station: Station; onChanged(): void }) {
  const { isEngineer, operator } = useApp()
  const { checks: text, job } = useTexts(texts)
  const list = useResource(apiURL('/v1/challenges', { query: stationQuery(station) }), 3000)
  // The checks when the dialog opened: one that fails behind it must not be waived too.
  const [resuming, setResuming] = useState<Challenge[]>()
  const checks = list.value?.challenges ?? []
  if (checks.length === 0 && !resuming) return null

  const time = (at?: string | null) => (at ? formatDateTime(at) : '–')
  const failed = checks.filter(({ phase }) => phase === 'failed')
  const suspects = checks.flatMap((check) => check.suspects)
  const canResume = isEngineer && checks.some(({ phase }) => tones[phase] === 'bad')
  const resume = async (reason: string) => {
    const etags = resuming?.map(({ etag }) => etag)
    const body = { ...nameOf(station), reason, etags, by: operator }
    await call('POST /v1/challenges/resume', { body })
    list.reload()
    onChanged()
  }
  const phaseOf = ({ phase }: Challenge) => (
    <Status tone={tones[phase]}>{text.phases[phase]}</Status>
  )
  const button = canResume && (
    <button className="button-secondary" onClick={() => setResuming(checks)}>
      {text.resume}
    </button>
  )
  return (
    <Card title={text.title} actions={button}>
      {checks.some(({ stopped }) => stopped) && (
        <Note tone="bad">
          <b>{text.stopped}</b> {text.remedy}
          {failed.map(({ recipe, failure }) => (
            <p key={recipe}>
              <NodeText>{failure}</NodeText>
            </p>
          ))}
        </Note>
      )}
      {suspects.map((range) => (
        <Suspects key={range.id} station={station} range={range} onChanged={list.reload} />
      ))}
      {inSetup(station) && <p className="muted">{text.notInSetup}</p>}
      <Table
        label={text.title}
        rows={checks}
        keyOf={({ recipe }) => recipe}
        empty=""
        columns={[
          { title: job.recipe, cell: ({ recipe }) => recipe },
          { title: text.check, cell: phaseOf },
          { title: text.lastGood, cell: ({ lastGood }) => time(lastGood) },
          {
            title: text.awaited,
            cell: ({ phase, awaited }) => (phase === 'good' ? '–' : awaited.join(', ')),
          },
        ]}
      />
      {resuming && (
        <FormDialog
          title={text.resume}
          submit={text.resumeAction}
          withReason
          onSubmit={resume}
          onClose={() => setResuming(undefined)}
        >
          <Note tone="warning">{text.override}</Note>
        </FormDialog>
      )}
    </Card>
  )
}
