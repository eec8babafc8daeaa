import { useApp } from '../app/context.ts'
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

/** Asks for the class of a drawn defect. The digit keys choose the first nine: see useKeyboard. */
export function MissedDefectDialog({
  item,
  box,
  onClose,
}: {
  item: ReviewItem
  box: Box
  onClose(): void
}) {
  const { t, store, classLabel } = useApp()
  const rules = rulesOf(store.recipeOf(item))
  const recipeClasses = Object.keys(rules).filter(
    (name) => name !== '*' && !rules[name].ignore && !rules[name].expect,
  )
  const classes = [...new Set([...recipeClasses, ...item.defects.map((defect) => defect.class)])]

  const choose = (name: string) => {
    onClose()
    store.decide('escape', performance.now(), { class: name, code: rules[name]?.code ?? '', box })
  }
  return (
    <Dialog title={t.missedDefectPrompt} onClose={onClose} className="small">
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
