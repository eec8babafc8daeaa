import type { MouseEvent } from 'react'
import { useApp } from '../app/context.ts'
import type { Texts } from '../i18n/index.ts'
import type { Command, PlainCommand } from '../keyboard/commands.ts'
import type { Snapshot } from '../state/state.ts'

interface ButtonProps {
  shortcut: string
  label: string
  disabled?: boolean
  onClick(event: MouseEvent): void
}

/** The decisions as buttons, each with its key. */
export function DecisionBar({ onCommand }: { onCommand(command: Command, at: number): void }) {
  const { t, snapshot, canDecide } = useApp()
  const { current, display, unsentCount } = snapshot
  const disabled = !current || !canDecide
  const subject = current?.defects.at(snapshot.defectIndex)?.object ? t.thisObject : t.thisDefect
  const run = (type: PlainCommand) => (event: MouseEvent) => onCommand({ type }, event.timeStamp)
  return (
    <footer className="decision-bar" data-image={display?.status} data-since={display?.since}>
      <MajorButton
        tone="good"
        shortcut="F"
        label={t.decisionKinds.false_call}
        hint={subject}
        disabled={disabled}
        onClick={run('false_call')}
      />
      <MajorButton
        tone="bad"
        shortcut="D"
        label={t.decisionKinds.real}
        hint={subject}
        disabled={disabled}
        onClick={run('real')}
      />
      <MajorButton
        tone="hold"
        shortcut="S"
        label={t.decisionKinds.inconclusive}
        hint={t.holdPart}
        disabled={disabled}
        onClick={run('inconclusive')}
      />
      <MinorButton
        shortcut="⇧F"
        label={t.decisionKinds.judged_good}
        disabled={disabled || current.frozen || current.stopped}
        onClick={run('judged_good')}
      />
      <MinorButton
        shortcut="⇧D"
        label={t.decisionKinds.judged_bad}
        disabled={disabled}
        onClick={run('judged_bad')}
      />
      <span className="grow muted">{unsentCount ? t.sending(unsentCount) : ''}</span>
      <NoticeLine />
      <MinorButton
        shortcut="E"
        label={t.decisionKinds.escape}
        disabled={disabled}
        onClick={run('drawMissed')}
      />
      <MinorButton shortcut="N" label={t.note} disabled={disabled} onClick={run('note')} />
      <MinorButton shortcut="U" label={t.undo} onClick={run('undo')} />
      <MinorButton shortcut="?" label={t.help} onClick={run('help')} />
    </footer>
  )
}

function MajorButton({
  tone,
  shortcut,
  label,
  hint,
  ...button
}: ButtonProps & { tone: string; hint: string }) {
  return (
    <button className={`key-button ${tone}`} {...button}>
      <kbd>{shortcut}</kbd>
      <span>
        {label}
        <small>{hint}</small>
      </span>
    </button>
  )
}

function MinorButton({ shortcut, label, ...button }: ButtonProps) {
  return (
    <button className="key-button minor" title={label} {...button}>
      <kbd>{shortcut}</kbd>
      <span className="key-name">{label}</span>
    </button>
  )
}

/** What became of the last key, or else the note for the next decision. */
export function NoticeLine() {
  const { t, snapshot } = useApp()
  return (
    <span className="notice" role="status">
      {noticeText(snapshot, t)}
    </span>
  )
}

function noticeText({ notice, note, scanned, bulkProgress }: Snapshot, t: Texts): string {
  switch (notice) {
    case undefined:
      return note && `${t.note}: ${note}`
    case 'bulkDone':
    case 'bulkUndone':
      return t[notice](bulkProgress.recorded, bulkProgress.skipped)
    case 'unknownSerial':
    case 'noSimilarSerial':
    case 'scanFailed':
      return t[notice](scanned)
    default:
      return t[notice]
  }
}
