// The list of checks, and the selected check's result and settings.
import { Trash2, WandSparkles } from 'lucide-react'
import { useEffect, useRef, useState } from 'react'
import { useApp } from '../../../app/context.ts'
import {
  failingFirst,
  formatFailure,
  formatReading,
  hasLimits,
  isMainValue,
  isOutside,
} from '../../../details/values.ts'
import { regionLabel } from '../../../i18n/index.ts'
import { describeProblem } from '../../../problems/sentence.ts'
import { parseVerdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import type { RegionResult, ToolValue } from '../../../wire.gen.ts'
import { Note, Status } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { IconButton } from '../try/IconButton.tsx'
import { Findings, Reason, refusalOf } from '../try/TryResult.tsx'
import { resultsOf, useEditing, worstOf } from './context.ts'
import { More, NameSetting } from './controls.tsx'
import type { ShownShape } from './Drawing.tsx'
import { FaultNames, FaultQuestion } from './faults/FaultNames.tsx'
import { texts } from './i18n/index.ts'
import { LimitBar } from './LimitBar.tsx'
import { ImageValues, MissingValues } from './limits/ImageValues.tsx'
import { texts as objectTexts } from './objects/i18n/index.ts'
import {
  CropSettings,
  ObjectOffer,
  ObjectQuestion,
  ObjectSettings,
  ObjectVerdicts,
} from './objects/ObjectForms.tsx'
import { findsOnly, handsOn } from './objects/rules.ts'
import { Questions } from './Questions.tsx'
import { keysAt, modelOf, ownToolOf, renameTool, textAt, toolPath, type Recipe } from './recipe.ts'
import { Repeat } from './Repeat.tsx'
import { ShapeSettings } from './ShapeSettings.tsx'
import { kindOf, type ToolFormProps } from './toolKinds.ts'
import type { Bench } from './useBench.ts'
import { valueAt } from './yamlEdit.ts'

export function ChecksPanel({ bench }: { bench: Bench }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  return (
    <>
      <ul className="shape-list" aria-label={text.sections.checks}>
        {recipe.model !== undefined && <Row bench={bench} />}
        {bench.listed.map((shape) => (
          <Row key={shape.id} bench={bench} shape={shape} />
        ))}
      </ul>
      <Check key={bench.selected?.id} bench={bench} />
    </>
  )
}

/** Without a shape, it stands for the model of a recipe without tools. */
function Row({ bench, shape }: { bench: Bench; shape?: ShownShape }) {
  const { t, language } = useApp()
  const text = useTexts(texts)
  const objectText = useTexts(objectTexts)
  const { recipe, readOnly, tried, response, missing, outdated } = useEditing()
  const of = (key: string) => (shape ? textAt(recipe, [...shape.path, key]) : '')
  const model = shape && !of('tool') ? '' : modelOf(recipe, of('tool'))
  const result = worstOf(tried, of('name'))
  const verdict = result && parseVerdict(result.verdict)
  const [value] = failingFirst(result?.values.filter(isMainValue) ?? [])
  const isCurrent = shape?.id === bench.selected?.id
  const row = useRef<HTMLLIElement>(null)
  useEffect(() => {
    if (!isCurrent) return
    // The list shrinks when the result arrives. Only the list may scroll, because somebody may be typing below it.
    const item = row.current!
    const list = item.parentElement!
    const observer = new ResizeObserver(() => {
      const top = item.offsetTop - list.offsetTop
      const least = top + item.offsetHeight - list.clientHeight
      list.scrollTop = Math.min(top, Math.max(least, list.scrollTop))
    })
    observer.observe(list)
    return () => observer.disconnect()
  }, [isCurrent])
  const describe = (it: ToolValue) => (isOutside(it) ? formatFailure(it, t) : formatReading(it, t))
  const reason =
    verdict === 'UNDETERMINED'
      ? describeProblem(refusalOf(response!, result!.name), language)
      : undefined
  const summary = () => {
    if (shape?.finder) return objectText.eachObject
    if (shape && handsOn(recipe, shape)) return objectText.finds
    return value ? describe(value) : text.kindShort[of('kind')]
  }
  return (
    <li ref={row}>
      <button aria-current={isCurrent} title={reason} onClick={() => bench.select(shape?.id)}>
        <b>{shape?.label ?? text.wholeImage}</b>{' '}
        <span className="muted">{reason ?? summary()}</span>{' '}
        {missing.includes(model) && <Status tone="warning">{text.notTaught}</Status>}
        {outdated.includes(model) && <Status tone="warning">{text.teachAgain}</Status>}
        {verdict && <VerdictBadge verdict={verdict} />}
      </button>
      {isCurrent && shape && !readOnly && (
        <IconButton title={text.remove} Icon={Trash2} onClick={bench.remove} />
      )}
    </li>
  )
}

function Check({ bench }: { bench: Bench }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { recipe, readOnly, template, tried, response, missing, changeText } = useEditing()
  const { selected, tool, checks } = bench
  const path = toolPath(tool)
  const settings = valueAt(recipe, path) as Recipe
  const kind = selected && !tool ? undefined : kindOf(settings)
  const result = worstOf(tried, selected?.label ?? '')
  // A model is taught from the cells, so its grid comes before the button Teach.
  const isModel = kind?.name === 'model' || kind?.name === 'sort'
  const [cameAsGrid] = useState(!!selected?.repeat)
  const showsGrid = isModel || cameAsGrid
  const isFinder = !!selected && handsOn(recipe, selected)
  const isIdleFinder = !isFinder && !!tool && findsOnly(settings)
  const mayRepeat = !selected?.finder && !isFinder && !isIdleFinder
  const form: ToolFormProps = {
    tool,
    path,
    region: selected,
    result: resultsOf(tried, selected?.label ?? '').at(0), // a master lies in the first cell
    repurpose: (to) => checks.follow(selected!, to, undefined, true),
    follow: (to) => checks.follow(selected!, to),
    picker: bench.picker,
    addCheck(check) {
      bench.open('add')
      if (template.bitmap) checks.begin(check)
    },
  }
  const questions = selected && !readOnly ? checks.questionsOf(selected) : []
  const valuesOf = (it: RegionResult) => kind?.values?.(it, settings) ?? it.values
  const values = result && valuesOf(result)
  return (
    <div className="selected-check">
      {result && (
        <Findings response={response!} result={result}>
          {!!selected?.repeat && <b>{regionLabel(t, result.name)}</b>}
          {result.objects.length > 0 && <ObjectVerdicts result={result} />}
          {values!.filter(isMainValue).map((value) => (
            <LimitBar
              key={value.name}
              value={value}
              label={value.name === 'score' ? text.highestScore : undefined}
              onLimit={
                readOnly || !kind?.setLimit
                  ? undefined
                  : (side, to) => changeText((yaml) => kind.setLimit!(yaml, path, value, side, to))
              }
            >
              {hasLimits(value) && (
                <ImageValues {...{ value, valuesOf }} region={selected?.label ?? ''} />
              )}
            </LimitBar>
          ))}
          {!isModel && kind?.name !== 'detector' && values!.some(hasLimits) && <MissingValues />}
        </Findings>
      )}
      {result && !readOnly && <FaultQuestion tool={tool} region={result.name} />}
      {checks.retaken.error && (
        <Note tone="warning">
          <b>{text.noProposal}</b> <Reason>{checks.retaken.error}</Reason>
        </Note>
      )}
      {questions.length > 0 && <Questions bench={bench} questions={questions} />}
      <fieldset disabled={readOnly} hidden={questions.length > 0}>
        {selected && mayRepeat && showsGrid && <Repeat bench={bench} shape={selected} />}
        {isIdleFinder && !missing.includes(modelOf(recipe, tool)) && (
          <ObjectQuestion bench={bench} />
        )}
        {kind && <kind.Form {...form} />}
        {selected?.finder && <ObjectSettings region={selected} />}
        {tool && !kind && <Note tone="neutral">{text.noForm}</Note>}
      </fieldset>
      {selected && (
        <More>
          {kind?.proposed && template.image && !readOnly && (
            <button
              className="button-secondary"
              title={text.retakeHint}
              disabled={checks.retaken.pending}
              onClick={() => checks.retake(selected!)}
            >
              <WandSparkles size={16} />
              {checks.retaken.pending ? text.proposing : text.retake}
            </button>
          )}
          {selected.finder && <CropSettings region={selected} />}
          {!isIdleFinder && !selected.finder && <ObjectOffer bench={bench} />}
          {kind?.Advanced && <kind.Advanced {...form} />}
          {mayRepeat && !showsGrid && <Repeat bench={bench} shape={selected} />}
          <FaultNames tool={tool} />
          <ShapeSettings bench={bench} shape={selected} />
          {tool && settings && !ownToolOf(recipe, selected.path) && (
            <NameSetting
              label={text.toolName}
              name={tool}
              taken={keysAt(recipe, ['tools'])}
              onRenamed={(name) => changeText((yaml) => renameTool(yaml, tool, name), 'tool name')}
            />
          )}
        </More>
      )}
    </div>
  )
}
