// Adds checks to the recipe, and takes their settings from the template.
import { useEffect, useMemo, useRef, useState } from 'react'
import type { ProposalQuestion } from '../../../wire.gen.ts'
import { useAddon } from '../../addons/Addon.tsx'
import { useAnswer } from '../try/useAnswer.ts'
import type { CheckKind } from './CheckCards.tsx'
import { useEditing } from './context.ts'
import type { Edit } from './edits.ts'
import { askFirstRecipe, toolIn, withLineSettings } from './firstRecipe.ts'
import { cellsOf, firstRepeat } from './grid.ts'
import { withFirstImageLimits } from './imageLimits.ts'
import { setToolOrigin } from './origin.ts'
import {
  answersTo,
  applyProposal,
  askProposal,
  isProposed,
  type Answers,
  type Proposal,
} from './proposal.ts'
import { addShape, addTool, boxOutline, cropsOf, listAt, modelOf } from './recipe.ts'
import { parseRecipe, shapesOf, textAt, toolsOf, toTools } from './recipe.ts'
import type { Outline, Recipe, Shape } from './recipe.ts'
import { checkNamed, checksOf, kindOf } from './toolKinds.ts'
import { setValue, valueAt } from './yamlEdit.ts'

/** These kinds are first tried on the whole image. The others need a box. */
const findsItsPlace: CheckKind[] = ['dimension', 'count', 'objects', 'contrast', 'parts', 'code']

/** A tool as JSON. It lacks the names of the faults, because naming a fault edits no setting. */
const settingsOf = (tool: Recipe) => JSON.stringify({ ...tool, faults: undefined })

/** Tells a tool's settings and region apart from any later ones. */
const stateOf = (recipe: Recipe, { path }: Shape) =>
  JSON.stringify([valueAt(recipe, path), settingsOf(toolOf(recipe, path))])

const toolOf = (recipe: Recipe, region: Shape['path']) =>
  valueAt(recipe, ['tools', textAt(recipe, [...region, 'tool'])]) as Recipe

/** onAdded gets the id of each new region. */
export function useChecks(onAdded: (id: string) => void) {
  const {
    name: product,
    edit: present,
    recipe,
    models,
    template,
    change,
    changeText,
  } = useEditing()
  /** The check that is being added. It has an outline once there is a place to try. */
  const [adding, setAdding] = useState<{
    kind: CheckKind
    outline?: Outline
    isDrawn?: boolean
    /** The person has yet to choose among the checks of this check's card. */
    isUndecided?: boolean
    isGrid?: boolean
    /** The grid is that of the pockets of a located pack. */
    isPack?: boolean
    /** The recipe's text before locating was switched on for a pack. Cancelling restores that text. */
    before?: string
    answers?: Answers
  }>()
  const [retaking, setRetaking] = useState<{ id: string; answers?: Answers }>()
  /** The questions of each proposal, by the JSON of the tool that it led to. They therefore follow Undo. */
  const asked = useRef(new Map<string, ProposalQuestion[]>())
  /** The latest answers for each region's id, which outlast an edit of the tool. */
  const lastAnswers = useRef<Record<string, Answers>>({})
  /** The ids of the regions whose questions a person has closed. */
  const [closed, setClosed] = useState<string[]>([])
  const reopen = (id: string) => setClosed((ids) => ids.filter((it) => it !== id))
  const askedAbout = ({ path }: Shape) => asked.current.get(settingsOf(toolOf(recipe, path)))
  /** The settings, as JSON, that this editor has written and nobody has edited since. */
  const untouched = useRef(new Set<string>())
  const textModel = useAddon('text')
  const lacksTextModel = adding?.kind === 'print' && !textModel.installed
  /** The node's first recipe for a check that was not added, because its tool has proposed no settings. */
  const [refused, setRefused] = useState<{ of: typeof adding; first: string }>()
  const isFixed = ['', 'none'].includes(textAt(recipe, ['reference', 'align']))
  const isSaved = !useEditing().isDirty
  useEffect(() => void (isSaved && untouched.current.clear()), [isSaved])

  const withProposal = (yaml: string, { id, path }: Shape, proposal?: Proposal, isNew = false) => {
    const now = parseRecipe(yaml)!
    const { name, proposed = [], afterProposal, hasConstants } = kindOf(toolOf(now, path))!
    const at = ['tools', textAt(now, [...path, 'tool']), name]
    let text = yaml
    if (proposal) {
      text = applyProposal(yaml, at, proposal.patch, proposed)
      text = afterProposal?.(text, at.slice(0, -1), isNew ? {} : toolOf(now, path)) ?? text
      if (hasConstants) text = setToolOrigin(text, at.slice(0, -1), template.origin)
      asked.current.set(settingsOf(toolOf(parseRecipe(text)!, path)), proposal.questions)
      lastAnswers.current[id] = answersTo(proposal.questions)
    }
    untouched.current.add(settingsOf(toolOf(parseRecipe(text)!, path)))
    return text
  }
  /** Copies the check from the node's first recipe. A proposal has no patch, because that recipe has its settings. */
  const insert = (first: string, proposal?: Proposal) => {
    const outline = adding!.outline!
    const preset = toolIn(first, adding!.kind)
    change((edit) => {
      const { key, keys, bitmap } = template
      const isView = keys.length > 1 && listAt(recipe, ['views']).map(String).includes(key)
      const repeat = adding?.isGrid ? firstRepeat('copy', outline, bitmap) : undefined
      const entry = {
        name: adding?.isPack ? 'pocket' : preset.name,
        view: isView ? key : undefined,
        repeat,
      }
      // A box in pixels needs the image's size, unless the part is located by the template.
      const lacksSize = isFixed && keys.length === 1 && !valueAt(recipe, ['image', 'size'])
      const isFirst = toolsOf(recipe).length === 0
      const guarded = isFirst
        ? withLineSettings(withFirstImageLimits(edit.yaml, first), first)
        : edit.yaml
      const sized = lacksSize
        ? setValue(guarded, ['image', 'size'], [bitmap!.width, bitmap!.height])
        : guarded
      const drawn = addShape(toTools(sized, bitmap!), 'region', outline, entry)
      const region = shapesOf(parseRecipe(drawn)!).findLast(({ kind }) => kind === 'region')!
      const names = models.map(({ ref }) => ref.name)
      const yaml = withProposal(addTool(drawn, region.path, preset, names), region, proposal, true)
      reopen(region.id)
      onAdded(region.id)
      return { yaml, taught: carryTeaching(edit, yaml) }
    })
    setAdding(undefined)
  }

  /** Adds the check, or returns the question that must be answered first. */
  const add = async (signal: AbortSignal) => {
    const { kind, outline, answers } = adding!
    const choices = {
      card: kind,
      region: outline!.corners,
      model: kind === 'print' ? textModel.id : undefined,
      pxPerMm: template.scale,
      optics: template.optics,
      answers,
    }
    const answer = await askFirstRecipe(product, choices, [template.image!.file], signal)
    const { yaml: first, refusal, questions } = answer
    const unanswered = questions.find((it) => !it.chosen)
    if (!unanswered && !refusal) {
      return insert(first, checkNamed(kind)!.kind.proposed && { patch: {}, questions })
    }
    setRefused({ of: adding, first })
    if (!unanswered) throw new Error(refusal)
    return unanswered
  }
  const retake = async (signal: AbortSignal) => {
    const region = shapesOf(recipe).find(({ id }) => id === retaking!.id)!
    const tool = toolOf(recipe, region.path)
    const [firstCell = region] = cellsOf(region, region.repeat)
    const questions = askedAbout(region)
    const earlier = questions ? answersTo(questions) : lastAnswers.current[region.id]
    const answers = { ...earlier, ...retaking!.answers }
    const proposal = await askProposal(template, tool, firstCell, signal, answers)
    // A click on a colour leaves the limits that a person has typed.
    const { name, picks, proposed } = kindOf(tool)!
    const settings = ['tools', textAt(recipe, [...region.path, 'tool']), name]
    for (const key of picks && answers[picks] && !untouched.current.has(JSON.stringify(tool))
      ? proposed!
      : []) {
      const isLimit = typeof proposal.patch[key] === 'number' // the colour's ranges are lists
      if (isLimit && !isProposed(recipe, [...settings, key])) delete proposal.patch[key]
    }
    changeText((yaml) => {
      const isEdited = stateOf(parseRecipe(yaml) ?? {}, region) !== stateOf(recipe, region)
      return isEdited ? yaml : withProposal(yaml, region, proposal)
    }, region.id)
  }
  const added = useAnswer(
    useMemo(() => (lacksTextModel ? undefined : adding?.outline && add), [adding, lacksTextModel]),
  )
  const retaken = useAnswer(
    useMemo(() => retaking && retake, [retaking]),
    150,
  )
  const begin = (kind: CheckKind, isGrid = false) => {
    const isFirst = !listAt(recipe, ['regions']).some((it) => (it as Recipe)?.name === kind)
    const { width, height } = template.bitmap!
    // The whole template would leave the frame as soon as the part moves.
    const triesWhole = isFixed && isFirst && findsItsPlace.includes(kind)
    setAdding({
      kind,
      isGrid,
      outline: triesWhole ? boxOutline([0, 0, width, height]) : undefined,
    })
  }
  const pendingAnswers = retaken.pending ? retaking?.answers : undefined

  return {
    adding,
    added,
    lacksTextModel,
    retaken,
    beginPack: (kind: CheckKind) =>
      setAdding({ kind, isGrid: true, isPack: true, before: adding?.before ?? present.yaml }),
    begin,
    /** Begins with a card's first check, unless that check would be added before its alternatives were seen. */
    offer(kind: CheckKind) {
      const hasAlternatives = checksOf(checkNamed(kind)?.card).length > 1
      if (hasAlternatives && findsItsPlace.includes(kind)) setAdding({ kind, isUndecided: true })
      else begin(kind)
    },
    place: (outline: Outline) =>
      setAdding({ ...adding!, outline, isDrawn: true, answers: undefined }),
    answer: (answers: Answers) => setAdding({ ...adding!, answers }),
    addByHand: refused && refused.of === adding ? () => insert(refused.first) : undefined,
    cancel() {
      if (adding?.before) changeText(() => adding.before!)
      setAdding(undefined)
      setRetaking(undefined)
    },
    /** Replaces the settings of a region's tool by a new proposal, after the edits that were just made. */
    retake({ id }: Shape, answers?: Answers) {
      setRetaking({ id, answers: { ...pendingAnswers, ...answers } })
      reopen(id)
    },
    /** The open questions about a region's proposed settings. */
    questionsOf: (region: Shape) =>
      (closed.includes(region.id) ? [] : (askedAbout(region) ?? [])).map((it) => ({
        ...it,
        chosen: pendingAnswers?.[it.id] ?? it.chosen,
      })),
    closeQuestions: ({ id }: Shape) => setClosed([...closed, id]),
    /** Applies an edit of a region's place or purpose. Settings that nobody has edited are then proposed anew. */
    follow(region: Shape, to: (yaml: string) => string, source?: string, always = false) {
      const tool = toolOf(recipe, region.path)
      const isShared = shapesOf(recipe).filter((it) => toolOf(recipe, it.path) === tool).length > 1
      const isUntouched = !isShared && untouched.current.has(settingsOf(tool))
      if (!kindOf(tool)?.proposed || !(always || isUntouched)) return changeText(to, source)
      changeText((yaml) => withProposal(to(yaml), region), region.id)
      setRetaking({ id: region.id })
    },
  }
}

export type Checks = ReturnType<typeof useChecks>

/** Without a mask, the model of the whole image sees as a tool what it saw before, and needs no new teaching. */
function carryTeaching(edit: Edit, yaml: string): Edit['taught'] {
  const before = parseRecipe(edit.yaml)!
  const model = modelOf(before, '')
  const hasMask = valueAt(before, ['reference', 'mask'])
  if (!model || hasMask || edit.taught[model] !== cropsOf(edit)[model]) return edit.taught
  return { ...edit.taught, [model]: cropsOf({ ...edit, yaml })[model] }
}
