import type { MouseEvent } from 'react'
import { useApp } from '../app/context.ts'
import { digitKeys, type Command } from '../keyboard/commands.ts'
import { timeOfClick } from '../state/display.ts'
import type { ReviewItem } from '../state/item.ts'

interface Props {
  item: ReviewItem
  names: string[]
  onCommand(command: Command, at: number): void
}

/** Confirms the selected defect under a class, with one key or one tap. */
export function ClassBar({ item, names, onCommand }: Props) {
  const { t, classLabel } = useApp()
  const run = (command: Command) => (event: MouseEvent) => onCommand(command, timeOfClick(event))
  return (
    <div className="class-bar" role="group" aria-label={t.realDefectOfClass}>
      <span className="muted">{t.class}</span>
      {names.slice(0, digitKeys.length).map((name, index) => (
        <button
          key={name}
          title={`${t.decisionKinds.real}: ${classLabel(item, name)}`}
          className="tool-button"
          onClick={run({ type: 'chooseClass', number: index + 1 })}
        >
          <kbd>{index + 1}</kbd>
          <span>{classLabel(item, name)}</span>
        </button>
      ))}
      <button className="tool-button" onClick={run({ type: 'nameDefect' })}>
        <kbd>C</kbd>
        <span>{t.moreClasses}</span>
      </button>
    </div>
  )
}
