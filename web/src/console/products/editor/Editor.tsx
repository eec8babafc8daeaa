// Edits a product's recipe. After each edit the node checks the text, and judges the template and the test images.
import { applyPatch, createPatch } from 'diff'
import { Undo2 } from 'lucide-react'
import { useMemo, type ReactNode } from 'react'
import { apiURL, longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { CauseText } from '../../../details/Reasons.tsx'
import { NodeText } from '../../../problems/NodeText.tsx'
import { parseVerdict } from '../../../state/item.ts'
import type { GetRecipeResponse, RecipeProblem } from '../../../wire.gen.ts'
import { useStripImages } from '../../collection/useStripImages.ts'
import { useStripMistakes } from '../../collection/useStripMistakes.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import type { User } from '../../versions/api.ts'
import { isRecorded, toEdited, toForm, type Unsaved } from '../try/api.ts'
import { IconButton } from '../try/IconButton.tsx'
import { useResponse, useTrial } from '../try/TryPanel.tsx'
import { refusalOf, regionResults } from '../try/TryResult.tsx'
import { useAnswer, type Answer } from '../try/useAnswer.ts'
import type { CheckKind } from './CheckCards.tsx'
import { describeProblem, EditingContext, useEditing, type Editing } from './context.ts'
import { historyOf, record, undo, useHistories, type Edit } from './edits.ts'
import { texts } from './i18n/index.ts'
import { wasFittedTo } from './limits/fitted.ts'
import { LimitsButton } from './limits/LimitsButton.tsx'
import { texts as objectTexts } from './objects/i18n/index.ts'
import { idleFinders } from './objects/rules.ts'
import { originOf } from './origin.ts'
import { cropsOf, factsOf, lacksClasses, modelOf, parseRecipe, textAt } from './recipe.ts'
import { toolPath, toolsOf } from './recipe.ts'
import { SaveButton } from './SaveButton.tsx'
import './style.css'
import { unlimitedCounts } from './tools/detector/counts.ts'
import { useTemplate } from './useTemplate.ts'
import { Workbench } from './Workbench.tsx'
import { valueAt } from './yamlEdit.ts'

/** The node is asked when the recipe has not changed for so long. Milliseconds. */
const typingPause = 300

/** How many of the collection's images are judged before the first edit. The limit spares the line's CPU time. */
const firstGlance = 8

interface Props {
  name: string
  /** See editKey. */
  editKey: string
  /** The active revision, or a draft. It must be the same object while it is the same. */
  saved: Omit<Edit, 'taught'>
  /** Absent if the product has no active revision. */
  active?: { revision: number } & Pick<GetRecipeResponse, 'yaml' | 'templates'>
  user: User
  /** `saved` is a draft. */
  isDraft: boolean
  /** Stand at the top of the panel. */
  notes?: ReactNode
  /** Is added at once, if the recipe has no check. */
  firstCheck?: CheckKind
  /** Takes the place of going back to `saved`. */
  onDiscard?(): void
}

const sameRecipe = (a: Unsaved, b: Unsaved) =>
  a.yaml === b.yaml &&
  JSON.stringify([a.templates, a.models]) === JSON.stringify([b.templates, b.models])

export function Editor(props: Props) {
  const { name, editKey, saved, active, user, isDraft, notes, firstCheck } = props
  const { onDiscard = () => record(editKey) } = props
  const readOnly = !user.canChange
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

  const isEmpty = !!recipe && toolsOf(recipe).length === 0
  const ask = (signal: AbortSignal) =>
    longCall('POST /v1/recipes/check', {
      body: toForm({ edited: toEdited(unsaved) }, edit.templates),
      signal,
    })
  const check = useAnswer(
    useMemo(() => (readOnly || isEmpty ? undefined : ask), [unsaved, readOnly]),
    typingPause,
  )
  // The node refuses a classifier that has no classes yet. To the engineer, it is simply not taught.
  const unsorted = toolsOf(recipe ?? {}).filter((it) => lacksClasses(recipe!, it))
  const missing = [
    ...(check.value?.missingModels ?? []),
    ...unsorted.map((it) => modelOf(recipe!, it)),
  ]
  const problems = (check.value?.problems ?? []).filter(
    ({ field }) => !unsorted.some((it) => field === `tools.${it}.sort`),
  )
  if (recipe && textAt(recipe, ['name']) !== name) {
    problems.push({ line: 0, column: 0, field: 'name', problem: text.keepName(name), remedy: '' })
  }
  // A finder whose objects nothing checks would pass them all, and so would a count without a limit.
  const idle = [...idleFinders(recipe ?? {}), ...unlimitedCounts(recipe ?? {})]
  const isBlocked = isEmpty || problems.length + missing.length + idle.length > 0

  const template = useTemplate(recipe ?? {}, edit.templates)
  const isDirty = edit !== opened
  const isChanged = isDirty || isDraft
  const facts = factsOf(recipe ?? {}, template.keys.length > 0 ? template.key : '')
  const otherKeys = template.keys.filter((key) => key !== template.key)
  const byClass = toolsOf(recipe ?? {}).some((it) => valueAt(recipe, [...toolPath(it), 'sort']))
  const collection = useStripImages({ name, user, facts, otherKeys, byClass })
  const trial = useTrial(
    readOnly || isBlocked || template.pending ? undefined : unsaved,
    { ...facts, optics: template.optics },
    typingPause,
    {
      images: collection.images,
      add: collection.addAndSelect,
      judgedAtOnce: isChanged ? Infinity : collection.addedCount + firstGlance,
    },
  )
  const mistakes = useStripMistakes({
    collection,
    isChanged,
    judged: trial.strip.judged,
    revision: active?.revision,
    hasNewModel: unsaved.models.length > 0,
    isFitted: (item) => wasFittedTo(recipe ?? {}, item),
  })
  const onTemplate = useResponse(
    trial.judge,
    template.cutFrom ? undefined : template.image,
    typingPause,
  )
  const shown = trial.image ? trial : onTemplate
  const { response } = shown
  const opticsOfShown = () => {
    if (trial.image) return (isRecorded(trial.image) && response?.optics) || undefined
    const { takenWith, optics } = template
    return takenWith?.calibration === (optics?.calibration ?? 0) ? takenWith : undefined
  }

  const change: Editing['change'] = (to, source) => {
    const now = historyOf(editKey)?.present ?? opened
    const next = { ...now, ...to(now) }
    if (JSON.stringify(next) === JSON.stringify(now)) return // Undo would seem to do nothing
    record(
      editKey,
      sameRecipe(next, opened) && next.base === opened.base ? undefined : next,
      source,
    )
  }
  const isTaught = (model: string) =>
    toolsOf(recipe ?? {}).some(
      (it) => modelOf(recipe!, it) === model && textAt(recipe!, [...toolPath(it), 'detector']),
    ) ||
    models.some(
      (m) => m.ref.name === model && (m.task === 'anomaly' || m.labels.includes('unsure')),
    )
  const editing: Editing = {
    isDirty,
    ...{ name, edit: unsaved, recipe: recipe ?? {}, readOnly, problems, missing, models, change },
    template,
    collection,
    strip: trial.strip,
    shownImage: trial.image,
    showImage(image) {
      const { reference, view } = collection.itemOf(image) ?? {}
      if (otherKeys.includes(reference || view)) template.choose(reference || view)
      collection.select([image])
      trial.setImage(image)
    },
    response,
    isYaml: !!recipe,
    isBlocked,
    isStale: shown.pending,
    tried: response ? regionResults(response.judgement) : [],
    optics: opticsOfShown(),
    origin: trial.image ? originOf(opticsOfShown()) : template.origin,
    outdated: Object.keys(crops).filter(
      (model) => isTaught(model) && edit.taught[model] && edit.taught[model] !== crops[model],
    ),
    changeText: (to, source) => change(({ yaml }) => ({ yaml: to(yaml) }), source),
  }

  const foot = (
    <div className="panel-foot">
      <Obstacles request={check.error || check.pending ? check : shown} />
      {!!history?.past.length && (
        <IconButton title={text.undo} Icon={Undo2} onClick={() => undo(editKey)} />
      )}
      {isDirty && (
        <button className="tool-button" onClick={() => onDiscard()}>
          {text.discard}
        </button>
      )}
      <span className="grow" />
      {!isEmpty && <LimitsButton disabled={isBlocked || check.pending || template.pending} />}
      <SaveButton canSave={isDirty && !isBlocked && !check.pending} />
    </div>
  )
  return (
    <EditingContext value={editing}>
      <Workbench
        {...{ trial, mistakes, firstCheck }}
        templateVerdict={onTemplate.pending ? undefined : onTemplate.response?.judgement.verdict}
        notes={
          <>
            {active && active.revision !== edit.base && !readOnly && <Overtaken active={active} />}
            {notes}
            <ErrorText error={collection.error} />
          </>
        }
        foot={!readOnly && foot}
      />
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
        <p className="grow">{text.overtaken}</p>
        <button className="button-secondary" disabled={!base.value && !base.error} onClick={rebase}>
          {merged ? text.merge : text.overwrite}
        </button>
      </div>
    </Note>
  )
}

/** Says why the recipe cannot be tried or saved, or why the image as a whole was not judged. */
function Obstacles({ request }: { request: Omit<Answer<unknown>, 'value'> }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const objectText = useTexts(objectTexts)
  const { recipe, problems, missing, outdated, response } = useEditing()
  const toolsWith = (models: string[]) =>
    toolsOf(recipe)
      .filter((tool) => models.includes(modelOf(recipe, tool)))
      .map((tool) => tool || text.wholeImage)
      .join(', ')
  /** Names the region or tool as the forms do, and no line or key. */
  const inFormTerms = (problem: RecipeProblem) => {
    const [, region, tool] = /^(?:regions\[(\d+)\]|tools\.([^.]+))/.exec(problem.field) ?? []
    const name = region ? textAt(recipe, ['regions', Number(region), 'name']) : tool
    return [name, describeProblem(problem, !name)].filter(Boolean).join(': ')
  }
  const [first] = problems
  const unlimited = unlimitedCounts(recipe).map((tool) => tool || text.wholeImage)
  const isRefused =
    response &&
    parseVerdict(response.judgement.verdict) === 'UNDETERMINED' &&
    !response.sketches.some(({ refusal }) => refusal)
  return (
    <div role="status">
      {first && (
        <p>
          <NodeText>{inFormTerms(first)}</NodeText>
        </p>
      )}
      {idleFinders(recipe).length > 0 && <p>{objectText.toChoose}</p>}
      {unlimited.length > 0 && <p>{text.toLimit(unlimited.join(', '))}</p>}
      {missing.length > 0 && <p>{text.toTeach(toolsWith(missing))}</p>}
      {outdated.length > 0 && <p>{text.toTeachAgain(toolsWith(outdated))}</p>}
      {isRefused && (
        <p>
          {text.imageRefused} <CauseText cause={refusalOf(response, '')} withoutLink />
        </p>
      )}
      <ErrorText error={request.error} />
      {request.error && (
        <button className="button-secondary" onClick={request.retry}>
          {t.tryAgain}
        </button>
      )}
    </div>
  )
}
