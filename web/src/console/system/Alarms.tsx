import { useState } from 'react'
import { NoticeList } from '../../alarms/NoticeList.tsx'
import { alarmNotice, noticesOf, placeOf, type Notice } from '../../alarms/notices.ts'
import { reloadAlarms, useAlarmClassLabel, useAlarms } from '../../alarms/useAlarms.ts'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { ViewProps } from '../../app/views.ts'
import { displayName, hasEngineerRole } from '../../auth/api.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { inPageWords } from '../../problems/pageWords.ts'
import type { Alarm } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Loaded, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { AlarmRules } from './AlarmRules.tsx'
import { useFormats } from './format.ts'
import { texts } from './i18n/index.ts'
import { usePages } from './usePages.tsx'

export function Alarms({ identity, operator }: ViewProps) {
  const { t } = useApp()
  const text = useTexts(texts).alarms
  const active = useAlarms()
  const classLabel = useAlarmClassLabel(active)
  const [removed, setRemoved] = useState<Alarm>()
  const extra = ({ alarm, detail }: Notice) => (
    <>
      <p className="muted">
        <NodeText>{detail}</NodeText>
      </p>
      {alarm?.kind === 'camera_away' && hasEngineerRole(identity) && (
        <button className="notice-link" onClick={() => setRemoved(alarm)}>
          {text.removed}
        </button>
      )}
    </>
  )
  const forget = async ({ line, station, subject }: Alarm, reason: string) => {
    const body = { line, station, camera: subject, reason, by: operator }
    await call('POST /v1/alarms/forget-camera', { body })
    reloadAlarms()
  }
  return (
    <>
      <Card title={text.active}>
        {active?.length ? (
          <NoticeList
            notices={noticesOf(active, [], t, classLabel)}
            identity={identity}
            extra={extra}
          />
        ) : (
          <p className="muted">{active ? text.noneActive : t.loading}</p>
        )}
      </Card>
      <AlarmRules identity={identity} />
      <History active={active ?? []} />
      {removed && (
        <FormDialog
          title={text.forgetTitle(removed.subject)}
          submit={text.forget}
          withReason
          onSubmit={(reason) => forget(removed, reason)}
          onClose={() => setRemoved(undefined)}
        >
          <p>{text.forgetHint}</p>
        </FormDialog>
      )}
    </>
  )
}

function History({ active }: { active: Alarm[] }) {
  const { t } = useApp()
  const text = useTexts(texts).alarms
  const { time } = useFormats()
  const { page, pager } = usePages(apiURL('/v1/alarms/events', { query: { page_size: 20 } }))
  const classLabel = useAlarmClassLabel(page.value?.events)
  // The event that raised an alarm never has its acknowledgement.
  const acknowledgement = (event: Alarm) => {
    const alarm = event.clearedAt ? event : active.find(({ id }) => id === event.id)
    if (!alarm) return null
    const { acknowledgedBy: by, acknowledgedAt: at } = alarm
    return by ? `${displayName(by)}, ${time(at)}` : <span className="muted">{text.nobody}</span>
  }
  return (
    <Card title={text.history}>
      <Loaded from={page}>
        {({ events }) => (
          <Table
            label={text.history}
            rows={events}
            keyOf={({ event }) => event}
            empty={text.noHistory}
            columns={[
              { title: text.time, cell: (a) => time(a.clearedAt ?? a.raisedAt) },
              {
                title: text.event,
                cell: ({ clearedAt }) => (
                  <Status tone={clearedAt ? 'good' : 'bad'}>
                    {clearedAt ? text.cleared : text.raised}
                  </Status>
                ),
              },
              { title: text.station, cell: (a) => placeOf(a) || text.wholePlant },
              {
                title: text.alarm,
                cell: (a) => (
                  <span title={inPageWords(a.message)}>{alarmNotice(a, t, classLabel).title}</span>
                ),
              },
              { title: text.acknowledged, cell: acknowledgement },
            ]}
          />
        )}
      </Loaded>
      {pager}
    </Card>
  )
}
