// The three tabs that edit a product's recipe. They share one text, one check by the node and one test image.
import { applyPatch, createPatch } from 'diff'
import { Undo2 } from 'lucide-react'
import { lazy, Suspense, useMemo, useState } from 'react'
import { apiURL, longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { navigate, path } from '../../../app/route.ts'
import { parseVerdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import type { GetRecipeResponse, RecipeProblem } from '../../../wire.gen.ts'
import { FormDialog } from '../../ui/FormDialog.tsx'
import { Card, ErrorText, Field, Note, Status } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { toEdited, toForm, type Unsaved } from '../try/api.ts'
import { dropOn, TrialView, useTrial } from '../try/TryPanel.tsx'
import { useAnswer } from '../try/useAnswer.ts'
import { describeProblem, EditingContext, useEditing, type Editing } from './context.ts'
import { forget, presentEdit, record, undo, useHistories, type Edit } from './edits.ts'
import { texts } from './i18n/index.ts'
import { LimitsTab } from './LimitsTab.tsx'
import { cropsOf, factsOf, keyOf, listAt, modelOf, parseRecipe, textAt, toolsOf } from './recipe.ts'
import { RegionsTab } from './RegionsTab.tsx'
import './style.css'

const YamlEditor = lazy(async () => ({
  default: (await import('../../ui/YamlEditor.tsx')).YamlEditor,
}))

/** The node is asked when the recipe has not changed for so long. Milliseconds. */
const typingPause = 300

export const editorTabs = ['regions', 'limits', 'yaml'] as const

interface Props {
  name: string
  /** See editKey. */
  editKey: string
  /** The active revision, or a draft. It must be the same object while it is the same. */
  saved: Omit<Edit, 'taught'>
  /** Absent if the product has no active revision. */
  active?: { revision: number } & Pick<GetRecipeResponse, 'yaml' | 'templates'>
  readOnly: boolean
  tab: string
}

const sameRecipe = (a: Unsaved, b: Unsaved) =>
  a.yaml === b.yaml &&
  JSON.stringify([a.templates, a.models]) === JSON.stringify([b.templates, b.models])

export function Editor({ name, editKey, saved, active, readOnly, tab }: Props) {
  const text = useTexts(texts)
  const history = useHistories()[editKey]
  const opened = useMemo(() => ({ ...saved, taught: cropsOf(saved) }), [saved])
  const edit = (!readOnly && history?.present) || opened
  const recipe = useMemo(() => parseRecipe(edit.yaml), [edit.yaml])
  const crops = useMemo(() => cropsOf(edit), [edit])
  // A version that no tool names any more must not be activated with the draft.
  const unsaved = useMemo(
    () => ({ ...edit, models: edit.models.filter((label) => label.split('@')[0] in crops) }),
    [edit, crops],
  )
  const models = useResource(apiURL('/v1/models'), 15_000).value?.models ?? []

  const ask = (signal: AbortSignal) =>
    longCall('POST /v1/recipes/check', {
      body: toForm({ edited: toEdited(unsaved) }, edit.templates),
      signal,
    })
  const check = useAnswer(
    useMemo(() => (readOnly ? undefined : ask), [unsaved, readOnly]),
    typingPause,
  )
  const missing = check.value?.missingModels ?? []
  const problems = [...(check.value?.problems ?? [])]
  if (recipe && textAt(recipe, ['name']) !== name) {
    problems.push({ line: 0, column: 0, field: 'name', problem: text.keepName(name), remedy: '' })
  }
  const isBlocked = problems.length + missing.length > 0

  const views = listAt(recipe ?? {}, ['views']).map(String)
  const stored = edit.templates.map(keyOf)
  const keys = [
    ...new Set(stored.every((key) => views.includes(key)) ? [...views, ...stored] : stored),
  ]
  const [chosenKey, setChosenKey] = useState('')
  const shownKey = keys.includes(chosenKey) ? chosenKey : (keys[0] ?? 'part')
  const [statedKey, setStatedKey] = useState<string>()
  const facts = statedKey ?? (views.length > 0 || keys.length > 0 ? shownKey : '')
  const trial = useTrial(
    readOnly || isBlocked ? undefined : unsaved,
    factsOf(recipe ?? {}, facts),
    typingPause,
  )
  const judgement = trial.pending ? undefined : trial.response?.judgement

  const change: Editing['change'] = (to, source) => {
    const now = presentEdit(editKey) ?? opened
    const next = { ...now, ...to(now) }
    record(
      editKey,
      sameRecipe(next, opened) && next.base === opened.base ? undefined : next,
      source,
    )
  }
  const isTaught = (model: string) =>
    models.some((m) => m.ref.name === model && m.task === 'anomaly')
  const editing: Editing = {
    ...{ name, edit: unsaved, recipe: recipe ?? {}, readOnly, problems, missing, models, change },
    tried: judgement?.regions ?? [],
    optics: trial.response?.optics,
    outdated: Object.keys(crops).filter(
      (model) => isTaught(model) && edit.taught[model] && edit.taught[model] !== crops[model],
    ),
    changeText: (to, source) => change(({ yaml }) => ({ yaml: to(yaml) }), source),
  }

  const testImage = (
    <Card title={text.testImage}>
      {readOnly ? (
        <p className="muted">{text.onlyEngineers}</p>
      ) : (
        <>
          {isBlocked && trial.image && <p className="muted">{text.cannotTry}</p>}
          <TrialView recipe={name} trial={trial} />
          {keys.length > 1 && trial.image && 'file' in trial.image && (
            <Field label={text.imageShows}>
              <select value={facts} onChange={({ target }) => setStatedKey(target.value)}>
                {keys.map((key) => (
                  <option key={key}>{key}</option>
                ))}
              </select>
            </Field>
          )}
        </>
      )}
    </Card>
  )
  const isDirty = edit !== opened
  return (
    <EditingContext value={editing}>
      {active && active.revision !== edit.base && !readOnly && <Overtaken active={active} />}
      {!recipe && tab !== 'yaml' && <Note tone="warning">{text.noYaml}</Note>}
      {recipe && tab === 'regions' && (
        <RegionsTab
          {...{ keys, shownKey, judgement }}
          onKey={setChosenKey}
          onDrop={(event) => dropOn(trial, event)}
        >
          {testImage}
        </RegionsTab>
      )}
      {(tab === 'yaml' || (recipe && tab === 'limits')) && (
        <div className="columns">
          <div className="main">
            {tab === 'limits' ? (
              <LimitsTab judgement={judgement} />
            ) : (
              <Suspense>
                <YamlEditor
                  label={text.yaml}
                  value={edit.yaml}
                  onChange={readOnly ? undefined : (yaml) => editing.changeText(() => yaml, 'text')}
                  problems={problems.map((p) => ({ ...p, message: describeProblem(p) }))}
                />
              </Suspense>
            )}
          </div>
          <div className="side">{testImage}</div>
        </div>
      )}
      {!readOnly && (
        <SaveBar
          {...{ editKey, isDirty }}
          canUndo={!!history?.past.length}
          canSave={isDirty && !isBlocked && !check.pending}
          checkError={check.error}
          inYaml={tab === 'yaml'}
          verdict={judgement?.verdict}
        />
      )}
    </EditingContext>
  )
}

/** Somebody has released another revision since the edit began. A draft of it could not be released. */
function Overtaken({ active }: { active: NonNullable<Props['active']> }) {
  const text = useTexts(texts)
  const { name, edit, change } = useEditing()
  const url = apiURL('/v1/recipes/{name}/revisions/{revision}', {
    path: { name, revision: edit.base },
  })
  const base = useResource(url, 3600_000)
  const patch = base.value && createPatch(name, base.value.yaml, edit.yaml, '', '', { context: 1 })
  // Only texts are merged, so the other revision must have kept the templates.
  const sameImages = JSON.stringify(base.value?.templates) === JSON.stringify(active.templates)
  const merged = edit.base > 0 && patch && sameImages && applyPatch(active.yaml, patch)
  const rebase = () => change(() => ({ base: active.revision, yaml: merged || edit.yaml }))
  return (
    <Note tone="warning">
      <div className="button-row">
        <p className="grow">{text.overtaken(active.revision, edit.base)}</p>
        <button className="button-secondary" disabled={!base.value && !base.error} onClick={rebase}>
          {merged ? text.merge(active.revision) : text.overwrite(active.revision)}
        </button>
      </div>
    </Note>
  )
}

interface SaveProps {
  editKey: string
  isDirty: boolean
  canUndo: boolean
  canSave: boolean
  checkError?: string
  inYaml: boolean
  /** Of the test image, which may be out of view. */
  verdict?: string
}

function SaveBar({ editKey, isDirty, canUndo, canSave, checkError, inYaml, verdict }: SaveProps) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const { name, edit, recipe, problems, missing, outdated } = useEditing()
  const [saving, setSaving] = useState(false)
  const toolsWith = (models: string[]) =>
    toolsOf(recipe)
      .filter((tool) => models.includes(modelOf(recipe, tool)))
      .map((tool) => tool || text.wholeImage)
      .join(', ')
  const save = async (reason: string) => {
    const { models, ...change } = toEdited(edit)
    const request = { recipes: [{ ...change, base: edit.base }], models, by: operator, reason }
    const { draft } = await longCall('POST /v1/drafts', { body: toForm(request, edit.templates) })
    forget(editKey)
    navigate(path`versions/${name}`, { draft: draft.id })
  }
  const [first] = problems
  /** Names the region or tool as the forms do, and no line or key. */
  const inFormTerms = (problem: RecipeProblem) => {
    const [, region, tool] = /^(?:regions\[(\d+)\]|tools\.([^.]+))/.exec(problem.field) ?? []
    const of = (key: string) => (region ? textAt(recipe, ['regions', Number(region), key]) : '')
    if (region && !of('tool') && !of('kind')) return text.needsTool(of('name'))
    return [of('name') || tool, describeProblem(problem, false)].filter(Boolean).join(': ')
  }
  return (
    <div className="save-bar">
      <div role="status">
        {first && !inYaml && <p className="warning">{inFormTerms(first)}</p>}
        {first && inYaml && (
          <p className="error" lang="en">
            {first.line > 0 && `${text.line(first.line)}: `}
            {describeProblem(first)}
          </p>
        )}
        {!first && missing.length > 0 && (
          <p className="warning">{text.toTeach(toolsWith(missing))}</p>
        )}
        {!first && !missing.length && outdated.length > 0 && (
          <p className="warning">{text.toTeachAgain(toolsWith(outdated))}</p>
        )}
        <ErrorText error={checkError} />
      </div>
      <div className="grow">
        {isDirty ? (
          <Status tone="warning">{text.unsaved}</Status>
        ) : (
          <span className="muted">{text.unchanged}</span>
        )}
        {verdict && (
          <span className="button-row">
            {text.testVerdict}
            <VerdictBadge verdict={parseVerdict(verdict)} />
          </span>
        )}
      </div>
      <button className="tool-button" disabled={!canUndo} onClick={() => undo(editKey)}>
        <Undo2 size={17} />
        {text.undo}
      </button>
      <button className="button-secondary" disabled={!isDirty} onClick={() => record(editKey)}>
        {text.discard}
      </button>
      <button className="button-primary" disabled={!canSave} onClick={() => setSaving(true)}>
        {text.save}
      </button>
      {saving && (
        <FormDialog
          title={text.save}
          submit={text.saveAndReview}
          withReason
          onSubmit={save}
          onClose={() => setSaving(false)}
        >
          <p>{text.saveHint}</p>
          {outdated.length > 0 && (
            <Note tone="warning">{text.toTeachAgain(toolsWith(outdated))}</Note>
          )}
        </FormDialog>
      )}
    </div>
  )
}
