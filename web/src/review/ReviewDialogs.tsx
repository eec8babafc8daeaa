import { useState } from 'react'
import { useApp } from '../app/context.ts'
import { builtInLabel, textsFor, type Texts } from '../i18n/index.ts'
import { digitKeys } from '../keyboard/commands.ts'
import type { ReviewItem } from '../state/item.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { maxCommentLength, TextPrompt } from '../ui/TextPrompt.tsx'
import type { Box } from '../wire.gen.ts'
import type { ClassNames } from './useClassNames.ts'

export function NoteDialog({ onClose }: { onClose(): void }) {
  const { t, snapshot, store } = useApp()
  const save = (note: string) => {
    store.dispatch({ type: 'noteChanged', note })
    onClose()
  }
  return (
    <Dialog title={t.notePrompt} onClose={onClose} className="small">
      <TextPrompt
        label={t.note}
        initialValue={snapshot.note}
        submitLabel={t.keep}
        maxLength={maxCommentLength}
        onSubmit={save}
      />
      <p className="muted">{t.noteHint}</p>
    </Dialog>
  )
}

/** The node takes 256 bytes of a name, and a Chinese character has three. */
const maxClassLength = 80

/**
 * Asks for the class of a drawn defect. Without a box it confirms the selected defect under that class.
 * The digit keys choose the first nine: see useKeyboard.
 */
export function ClassDialog({
  item,
  box,
  classNames,
  onChoose,
  onClose,
}: {
  item: ReviewItem
  box: Box | null
  classNames: ClassNames
  onChoose(name: string): void
  onClose(): void
}) {
  const { t, classLabel } = useApp()
  const classes = classNames.names
  const [isTyping, setIsTyping] = useState(false)

  const choose = (name: string) => {
    onClose()
    onChoose(name)
  }
  // "Scratch", "scratch" and "划痕" are one bar of the Pareto chart.
  const spellings = (name: string) => [
    name,
    classLabel(item, name),
    builtInLabel(name, textsFor('en')),
    builtInLabel(name, textsFor('zh')),
  ]
  const chooseNew = (typed: string) => {
    const isTyped = (spelling: string) => spelling.toLowerCase() === typed.toLowerCase()
    const name = classes.find((known) => spellings(known).some(isTyped)) ?? typed
    if (name) classNames.add(name)
    choose(name)
  }
  if (isTyping) {
    return (
      <Dialog title={t.newClass} onClose={onClose} className="small">
        <TextPrompt
          label={t.className}
          initialValue=""
          submitLabel={t.keep}
          maxLength={maxClassLength}
          onSubmit={chooseNew}
        />
      </Dialog>
    )
  }
  return (
    <Dialog
      title={box ? t.missedDefectPrompt : t.realDefectPrompt}
      onClose={onClose}
      className="small"
    >
      <div className="class-choices">
        {classes.map((name, i) => (
          <button
            key={name}
            className="button-secondary"
            data-number={i + 1}
            autoFocus={i === 0}
            onClick={() => choose(name)}
          >
            {i < digitKeys.length && <kbd>{i + 1}</kbd>} {classLabel(item, name)}
          </button>
        ))}
        <button
          className="button-secondary"
          autoFocus={classes.length === 0}
          onClick={() => choose('')}
        >
          {t.otherClass}
        </button>
        <button className="button-secondary" onClick={() => setIsTyping(true)}>
          {t.newClass}
        </button>
      </div>
    </Dialog>
  )
}

const shortcutGroups = (t: Texts) => [
  {
    title: t.keysDecide,
    shortcuts: [
      ['F', t.decisionKinds.false_call],
      ['D', t.decisionKinds.real],
      ['1 – 9', t.helpClass],
      ['R T I …', t.helpPassingClass],
      ['V', t.helpNoClass],
      ['C', t.helpMoreClasses],
      ['S', t.helpHold],
      ['⇧ F', t.decisionKinds.judged_good],
      ['⇧ D', t.decisionKinds.judged_bad],
      ['E', t.helpMissed],
      ['N', t.helpNote],
      ['U', t.helpUndo],
    ],
  },
  {
    title: t.keysMove,
    shortcuts: [
      ['⇧ 1 – 9', t.helpNumber],
      ['← →', t.helpDefects],
      ['↑ ↓', t.helpParts],
    ],
  },
  {
    title: t.keysView,
    shortcuts: [
      [t.space, t.helpReference],
      ['X', t.difference],
      ['B H', t.helpBoxes],
      ['+ −', t.helpZoom],
      ['0', t.helpWhole],
      ['Z', t.helpPixels],
      ['L', t.helpLight],
    ],
  },
]

export function HelpDialog({ onClose }: { onClose(): void }) {
  const { t } = useApp()
  return (
    <Dialog title={t.help} onClose={onClose}>
      <div className="help-columns">
        {shortcutGroups(t).map(({ title, shortcuts }) => (
          <section key={title}>
            <h2>{title}</h2>
            <dl>
              {shortcuts.map(([keys, description]) => (
                <div key={keys}>
                  <dt>
                    <kbd>{keys}</kbd>
                  </dt>
                  <dd>{description}</dd>
                </div>
              ))}
            </dl>
          </section>
        ))}
      </div>
      <button className="button-primary" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}
