// The form of a classifier, which sorts each of its regions into one class.
import { useState } from 'react'
import { Note, Status } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { modelOf, toolPath, toolsOf } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt } from '../../yamlEdit.ts'
import { disc } from '../pictures.ts'
import { ClassDialog } from './ClassDialog.tsx'
import { classesOf } from './classes.ts'
import { texts } from './i18n/index.ts'
import { hasUnsavedClasses } from './useExamples.ts'

function SortSettings({ tool, path, region, addCheck }: ToolFormProps) {
  const text = useTexts(texts)
  const editorText = useTexts(editorTexts)
  const { recipe, readOnly, missing, outdated, collection, changeText } = useEditing()
  // Folders that were added before this check, and classes from before a reload, open the dialog at once.
  const isWaiting = collection.images.some(hasUnsavedClasses)
  const [isOpen, setOpen] = useState(isWaiting)
  const [wasLoaded, setWasLoaded] = useState(collection.isLoaded)
  if (collection.isLoaded && !wasLoaded) {
    setWasLoaded(true)
    if (isWaiting) setOpen(true)
  }
  const model = modelOf(recipe, tool)
  const classes = classesOf(recipe, tool)
  const isMissing = missing.includes(model) || classes.length < 2
  const hasSurfaceCheck = toolsOf(recipe).some((it) =>
    valueAt(recipe, [...toolPath(it), 'classes']),
  )
  const demand = region && [...region.path, 'demand']
  const setDemand = (name: string) =>
    changeText((yaml) => (name ? setValue(yaml, demand!, name) : removeValue(yaml, demand!)))
  return (
    <>
      {outdated.includes(model) && <Note tone="warning">{editorText.outdated}</Note>}
      {!readOnly && (
        <button
          className={isMissing ? 'button-primary' : 'button-secondary'}
          onClick={() => setOpen(true)}
        >
          {text.open}
        </button>
      )}
      <div className="pair">
        {demand && (
          <ChoiceSetting
            label={text.demand}
            path={demand}
            options={[
              ['', text.anyPassing],
              ...classes.map(({ name }): [string, string] => [name, name]),
            ]}
            onChosen={setDemand}
          />
        )}
        <ChoiceSetting
          label={text.ifUnsure}
          path={[...path, 'unsure']}
          fallback="REVIEW"
          options={Object.entries(text.unsureVerdicts)}
        />
      </div>
      {!isMissing && (
        <Note tone="neutral">
          <p>{text.untaught}</p>
          {!hasSurfaceCheck && !readOnly && !region?.finder && (
            <button className="button-secondary" onClick={() => addCheck('surface')}>
              {text.addSurface}
            </button>
          )}
        </Note>
      )}
      {isOpen && <ClassDialog tool={tool} onClose={() => setOpen(false)} />}
      {classes.length > 0 && (
        <details className="more-settings">
          <summary>{text.numbers}</summary>
          <ul className="sort-numbers">
            {classes.map(({ name, number, pass }) => (
              <li key={number}>
                <b>{number}</b> {name} {pass && <Status tone="good">{text.passes}</Status>}
              </li>
            ))}
          </ul>
        </details>
      )}
    </>
  )
}

export default {
  name: 'sort',
  Form: SortSettings,
  texts,
  checks: [
    {
      name: 'kind',
      card: 'kind',
      order: 20,
      takesWholeImage: true,
      picture: {
        part: `${disc(18, 28, 11)}M38,18h20v20h-20zM67,39l11,-22l11,22z`,
        found: 'M33,12h30v32h-30z',
      },
    },
  ],
} satisfies ToolKind
