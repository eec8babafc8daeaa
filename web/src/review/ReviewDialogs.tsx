import { useState } from 'react'
import { useApp } from '../app/context.ts'
import { loadClassNames, saveClassName } from '../app/settings.ts'
import type { Texts } from '../i18n/index.ts'
import type { ReviewItem } from '../state/item.ts'
import { rulesOf } from '../state/rules.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { maxCommentLength, TextPrompt } from '../ui/TextPrompt.tsx'
import type { Box } from '../wire.gen.ts'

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
  onClose,
}: {
  item: ReviewItem
  box: Box | null
  onClose(): void
}) {
  const { t, store, classLabel } = useApp()
  const rules = rulesOf(store.recipeOf(item))
  const recipeClasses = Object.keys(rules).filter(
    (name) => name !== '*' && !rules[name].ignore && !rules[name].expect,
  )
  const recipe = item.result.frame.recipe
  const calledClasses = item.defects.map((defect) => defect.class)
  const classes = [...new Set([...recipeClasses, ...calledClasses, ...loadClassNames(recipe)])]
  const [isTyping, setIsTyping] = useState(false)

  const choose = (name: string) => {
    onClose()
    const named = { class: name, code: rules[name]?.code ?? '', box }
    store.decide(box ? 'escape' : 'real', performance.now(), named)
  }
  const chooseNew = (name: string) => {
    if (name) saveClassName(recipe, name)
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
            {i < 9 && <kbd>{i + 1}</kbd>} {classLabel(item, name)}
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
      ['F', t.false_call],
      ['D', t.real],
      ['C', t.helpClass],
      ['S', t.helpHold],
      ['⇧ F', t.judged_good],
      ['⇧ D', t.judged_bad],
      ['E', t.helpMissed],
      ['N', t.helpNote],
      ['U', t.helpUndo],
    ],
  },
  {
    title: t.keysMove,
    shortcuts: [
      ['1 – 9', t.helpNumber],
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
