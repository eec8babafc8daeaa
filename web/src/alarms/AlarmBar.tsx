import { ChevronRight } from 'lucide-react'
import { useState } from 'react'
import { createPortal } from 'react-dom'
import { useApp } from '../app/context.ts'
import { NodeText } from '../problems/NodeText.tsx'
import { Dialog } from '../ui/Dialog.tsx'
import type { Alarm, Identity } from '../wire.gen.ts'
import { icons, NoticeList, NoticeText } from './NoticeList.tsx'
import { levels, noticesOf, type Notice } from './notices.ts'
import './style.css'
import { useAcknowledge, useAlarmClassLabel, useAlarms } from './useAlarms.ts'

interface Props {
  identity: Identity
  withSetup?: boolean
  /** Leaves out the alarms of other stations. It also leaves out stopped stations, which a run screen shows anyway. */
  only?: { line: string; station: string }
}

/** One row with the most urgent alarm or station, however many there are. It opens the list of all. */
export function AlarmBar({ identity, withSetup, only }: Props) {
  const { t, snapshot } = useApp()
  const concerns = (alarm: Alarm) =>
    !only || (['', only.line].includes(alarm.line) && ['', only.station].includes(alarm.station))
  const alarms = useAlarms()?.filter(concerns)
  const classLabel = useAlarmClassLabel(alarms)
  const stations = only || snapshot.unreachableSince ? [] : snapshot.readiness?.stoppedStations
  const notices = noticesOf(alarms ?? [], stations ?? [], t, classLabel).filter(
    ({ level }) => withSetup || level !== 'setup',
  )
  return notices.length > 0 && <Bar notices={notices} identity={identity} />
}

/** Else the dialog focuses its first button, and the Enter of a scanned code would acknowledge all. */
const takeFirstFocus = (button: HTMLElement | null) => button?.setAttribute('autofocus', '')

function Bar({ notices, identity }: { notices: Notice[]; identity: Identity }) {
  const { t, isEngineer } = useApp()
  const acknowledge = useAcknowledge(identity)
  const [listed, setListed] = useState(false)
  const [first] = notices
  const { alarm } = first
  const Icon = icons[first.level]
  const open = (link: string) => {
    setListed(false)
    location.assign(link)
  }
  const extra = ({ detail, link }: Notice) =>
    isEngineer && (
      <>
        <p className="muted">
          <NodeText>{detail}</NodeText>
        </p>
        {link && (
          <button className="notice-link" onClick={() => open(link.href)}>
            {link.label}
          </button>
        )}
      </>
    )
  return (
    <div className={`alarm-bar level-${first.level}`}>
      <Icon size={18} />
      <NoticeText notice={first} />
      {acknowledge.allows(alarm) && (
        <button
          className="button-secondary"
          title={acknowledge.error}
          disabled={acknowledge.busy}
          // The second click of a double click would meet the next alarm, which nobody has read.
          onClick={(event) => event.detail < 2 && acknowledge.send([alarm])}
        >
          {acknowledge.error ? t.alarms.acknowledgeAgain : t.alarms.acknowledge}
        </button>
      )}
      <button className="alarm-counts" title={t.alarms.title} onClick={() => setListed(true)}>
        {levels.map((level) => {
          const count = notices.filter((notice) => notice.level === level).length
          return (
            count > 0 && (
              <span key={level} className={`level-${level}`}>
                {t.alarms.counts[level](count)}
              </span>
            )
          )
        })}
        <ChevronRight size={16} />
      </button>
      {listed &&
        createPortal(
          <Dialog title={t.alarms.title} className="alarm-dialog" onClose={() => setListed(false)}>
            <NoticeList notices={notices} identity={identity} extra={extra} />
            <button
              ref={takeFirstFocus}
              className="button-primary"
              onClick={() => setListed(false)}
            >
              {t.close}
            </button>
          </Dialog>,
          document.body,
        )}
    </div>
  )
}
