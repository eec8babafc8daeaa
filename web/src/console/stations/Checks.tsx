// A station's checks with master parts, and the way out of a stop.
import { useState } from 'react'
import { useApp } from '../../app/context.ts'
import { formatDateTime } from '../../i18n/index.ts'
import type {
  Challenge,
  ListChallengesResponse,
  ResumeStationRequest,
  Station,
} from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { send } from '../ui/http.ts'
import { Card, Note, Status, type Tone } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, nameOf, urlOf } from './api.ts'
import { texts } from './texts.ts'

const tones: Record<string, Tone> = { good: 'good', due: 'warning', overdue: 'bad', failed: 'bad' }

export function Checks({ station, onChanged }: { station: Station; onChanged(): void }) {
  const { isEngineer, language, operator } = useApp()
  const { checks: text, job } = useTexts(texts)
  const list = useResource<ListChallengesResponse>(urlOf('/v1/challenges', station), 3000)
  const [resuming, setResuming] = useState(false)
  const checks = list.value?.challenges ?? []
  if (checks.length === 0) return null

  const time = (at?: string | null) => (at ? formatDateTime(at, language) : '–')
  const failed = checks.filter(({ phase }) => phase === 'failed')
  const canResume = isEngineer && checks.some(({ phase }) => tones[phase] === 'bad')
  const resume = async (reason: string) => {
    const request: ResumeStationRequest = { ...nameOf(station), reason, by: operator }
    await send('POST', '/v1/challenges/resume', request)
    list.reload()
    onChanged()
  }
  const phaseOf = ({ phase }: Challenge) => (
    <Status tone={tones[phase]}>{text.phases[phase]}</Status>
  )
  const button = canResume && (
    <button className="button-secondary" onClick={() => setResuming(true)}>
      {text.resume}
    </button>
  )
  return (
    <Card title={text.title} actions={button}>
      {checks.some(({ stopped }) => stopped) && (
        <Note tone="bad">
          <b>{text.stopped}</b> {text.remedy}
          {failed.map(({ recipe, failure, suspect }) => (
            <p key={recipe}>
              <span lang="en">{failure}</span>
              <br />
              {text.suspect(time(suspect?.from), time(suspect?.to))}
            </p>
          ))}
        </Note>
      )}
      {inSetup(station) && <p className="muted">{text.notInSetup}</p>}
      <Table
        label={text.title}
        rows={checks}
        keyOf={({ recipe }) => recipe}
        empty=""
        columns={[
          { title: job.product, cell: ({ recipe }) => recipe },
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
          submit={text.resumeVerb}
          withReason
          onSubmit={resume}
          onClose={() => setResuming(false)}
        >
          <Note tone="warning">{text.override}</Note>
        </FormDialog>
      )}
    </Card>
  )
}
