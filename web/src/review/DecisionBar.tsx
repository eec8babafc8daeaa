import { Ellipsis } from 'lucide-react'
import type { ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import { namesOf } from '../details/explanation.ts'
import type { Texts } from '../i18n/index.ts'
import type { Command, PlainCommand } from '../keyboard/commands.ts'
import { timeOfClick } from '../state/display.ts'
import { othersDispositions } from '../state/item.ts'
import type { Snapshot } from '../state/state.ts'

interface Props {
  /** The buttons of a classifier's classes, which are then the only large ones. */
  classes?: ReactNode
  /** Leaves out the buttons that the question about a class does not need. Their keys still work. */
  isBrief: boolean
  onToggleBrief?(): void
  onCommand(command: Command, at: number): void
}

/** The decisions as buttons, each with its key. */
export function DecisionBar({ classes, isBrief, onToggleBrief, onCommand }: Props) {
  const { t, snapshot, canDecide } = useApp()
  const { current, display, unsentCount } = snapshot
  const kinds = t.decisionKinds
  const subject = current?.defects.at(snapshot.defectIndex)?.object ? t.thisObject : t.thisDefect
  const isDisabled = (type: PlainCommand) => {
    if (type === 'undo' || type === 'help') return false
    if (!current || !canDecide) return true
    if (type === 'false_call' || type === 'real') return display?.status === 'missing'
    return type === 'judged_good' && (current.frozen || current.stopped)
  }
  const button = (type: PlainCommand, key: string, label: string, tone = 'minor', hint = '') => (
    <button
      className={`key-button ${classes ? 'minor' : tone}`}
      title={label}
      disabled={isDisabled(type)}
      onClick={(event) => onCommand({ type }, timeOfClick(event))}
    >
      <kbd>{key}</kbd>
      <span className="key-name">
        {label}
        {hint && !classes && <small>{hint}</small>}
      </span>
    </button>
  )
  return (
    <footer
      className={isBrief ? 'decision-bar brief' : 'decision-bar'}
      data-image={display?.status}
      data-since={display?.since}
    >
      {classes}
      {!isBrief && button('false_call', 'F', kinds.false_call, 'good', subject)}
      {!isBrief && button('real', 'D', kinds.real, 'bad', subject)}
      {button(
        'inconclusive',
        'S',
        classes ? t.bulk.inconclusive : kinds.inconclusive,
        'hold',
        t.holdPart,
      )}
      {!isBrief && button('judged_good', '⇧F', kinds.judged_good)}
      {!isBrief && button('judged_bad', '⇧D', kinds.judged_bad)}
      <span className="grow muted">{unsentCount ? t.sending(unsentCount) : ''}</span>
      <NoticeLine />
      {!isBrief && button('drawMissed', 'E', kinds.escape)}
      {!isBrief && button('note', 'N', t.note)}
      {button('undo', 'U', t.undo)}
      {!isBrief && button('help', '?', t.help)}
      {onToggleBrief && (
        <button className="tool-button" aria-pressed={!isBrief} onClick={onToggleBrief}>
          <Ellipsis size={17} />
          {t.more}
        </button>
      )}
    </footer>
  )
}

/** What became of the last key, or else the note for the next decision. */
export function NoticeLine() {
  const { t, snapshot, operator } = useApp()
  return (
    <span className="notice" role="status">
      {noticeText(snapshot, operator, t)}
    </span>
  )
}

/** More names would cover the screen. The other skipped parts are still in the list. */
const maxSkippedNames = 10

function noticeText(snapshot: Snapshot, operator: string, t: Texts): string {
  const { notice, note, scanned, leftItem } = snapshot
  const { recorded, skipped } = snapshot.bulkProgress
  switch (notice) {
    case undefined:
      return note && `${t.note}: ${note}`
    case 'bulkDone': {
      const more = skipped.length > maxSkippedNames ? ['…'] : []
      const names = [...skipped.slice(0, maxSkippedNames), ...more].join(', ')
      return t.bulkDone(recorded, skipped.length, names)
    }
    case 'bulkUndone':
      return t.bulkUndone(recorded)
    case 'finishedMeanwhile': {
      const names = namesOf(leftItem!, othersDispositions(leftItem!, operator))
      return t.finishedMeanwhile(leftItem!.result.frame?.serial ?? '', names)
    }
    case 'unknownSerial':
    case 'noSimilarSerial':
    case 'scanFailed':
      return t[notice](scanned)
    default:
      return t[notice]
  }
}
