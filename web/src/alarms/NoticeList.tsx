import { BellRing, Check, CirclePause, Wrench } from 'lucide-react'
import type { ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import { displayName } from '../auth/api.ts'
import { formatDateTime } from '../i18n/index.ts'
import type { Alarm, Identity } from '../wire.gen.ts'
import type { Notice } from './notices.ts'
import { useAcknowledge } from './useAlarms.ts'

export const icons = { new: BellRing, stopped: CirclePause, acknowledged: Check, setup: Wrench }

interface Props {
  notices: Notice[]
  identity: Identity
  /** More to show for a notice, below its text. */
  extra?(notice: Notice): ReactNode
}

/** Notices, each with its remedy and its acknowledgement. */
export function NoticeList({ notices, identity, extra }: Props) {
  const { t } = useApp()
  const acknowledge = useAcknowledge(identity)
  const open = notices.map(({ alarm }) => alarm).filter(acknowledge.allows)
  const button = (label: string, alarms: Alarm[]) => (
    <button
      className="button-secondary"
      disabled={acknowledge.busy}
      onClick={(event) => event.detail < 2 && acknowledge.send(alarms)}
    >
      {label}
    </button>
  )
  return (
    <div className="notices">
      {open.length > 0 && (
        <div className="notices-heading">
          <p className="muted grow">{t.alarms.acknowledgeHint}</p>
          {open.length > 1 && button(t.alarms.acknowledgeAll(open.length), open)}
        </div>
      )}
      {acknowledge.error && (
        <p role="alert">
          <b>{t.alarms.notAcknowledged}</b> {acknowledge.error}
        </p>
      )}
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a keyboard must be able to scroll it */}
      <ul tabIndex={0} aria-label={t.alarms.title}>
        {notices.map((notice) => {
          const Icon = icons[notice.level]
          return (
            <li key={notice.key} className={`level-${notice.level}`}>
              <Icon size={18} />
              <div className="grow">
                <NoticeText notice={notice} />
                {notice.alarm && <AlarmTimes alarm={notice.alarm} />}
                {extra?.(notice)}
              </div>
              {acknowledge.allows(notice.alarm) && button(t.alarms.acknowledge, [notice.alarm])}
            </li>
          )
        })}
      </ul>
    </div>
  )
}

export function NoticeText({ notice: { place, title, hint } }: { notice: Notice }) {
  const { t } = useApp()
  return (
    <p className="notice-text">
      <b>{place ? t.alarms.at(place, title) : title}</b> {hint}
    </p>
  )
}

function AlarmTimes({ alarm }: { alarm: Alarm }) {
  const { t } = useApp()
  const { raisedAt, acknowledgedAt, acknowledgedBy, event } = alarm
  const facts = [
    raisedAt && t.alarms.since(formatDateTime(raisedAt)),
    acknowledgedAt &&
      t.alarms.acknowledgedBy(displayName(acknowledgedBy), formatDateTime(acknowledgedAt)),
    event === '0' && t.alarms.notRecorded,
  ]
  return <p className="muted">{facts.filter(Boolean).join(' · ')}</p>
}
