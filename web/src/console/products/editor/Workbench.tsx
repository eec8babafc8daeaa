// The editor's layout: one large image with the filmstrip below it, and one panel beside it.
import { Plus } from 'lucide-react'
import { useEffect, useRef, useState, type ReactNode } from 'react'
import { useApp } from '../../../app/context.ts'
import { parseVerdict } from '../../../state/item.ts'
import { labelOf } from '../../collection/images.ts'
import { StripActions } from '../../collection/StripActions.tsx'
import type { StripMistakes } from '../../collection/useStripMistakes.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { Filmstrip, nameOf, Sample, type Labelling } from '../try/Filmstrip.tsx'
import { poseOf } from '../try/Sketch.tsx'
import { useBitmap } from '../try/Stage.tsx'
import { dropTarget } from '../try/ImageChooser.tsx'
import type { Trial } from '../try/TryPanel.tsx'
import { sourceOf, Summary } from '../try/TryResult.tsx'
import { AddPanel } from './AddPanel.tsx'
import { CameraTab, useHasCameraTab } from './CameraTab.tsx'
import type { CheckKind } from './CheckCards.tsx'
import { ChecksPanel } from './ChecksPanel.tsx'
import { resultsOf, useEditing } from './context.ts'
import { Drawing } from './Drawing.tsx'
import { GeneralTab } from './GeneralTab.tsx'
import { texts } from './i18n/index.ts'
import { useFinders } from './objects/find.ts'
import { findersOf } from './objects/rules.ts'
import { NotVerified } from './Questions.tsx'
import { textAt, toolsOf } from './recipe.ts'
import { ReferenceChooser } from './ReferenceChooser.tsx'
import { TemplatePanel } from './TemplatePanel.tsx'
import { MarginQuestion, marginOf } from './UnseenMargin.tsx'
import { useBench, type Bench } from './useBench.ts'
import { useWholeImage } from './useWholeImage.ts'

const sections = ['checks', 'template', 'camera', 'general'] as const

interface Props {
  trial: Trial
  mistakes: StripMistakes
  /** Absent while the template is being judged. */
  templateVerdict?: string
  /** Is added at once, if the recipe has no check. */
  firstCheck?: CheckKind
  /** Stand at the top and at the foot of the panel. */
  notes: ReactNode
  foot: ReactNode
}

export function Workbench({ trial, mistakes, templateVerdict, firstCheck, notes, foot }: Props) {
  const text = useTexts(texts)
  const { name, recipe, isYaml, readOnly, template, collection } = useEditing()
  const bench = useBench()
  const isEmpty = toolsOf(recipe).length === 0
  const wanted = bench.section === 'checks' && isEmpty && !readOnly ? 'add' : bench.section
  const section = isYaml ? wanted : 'general'

  const hasCameraTab = useHasCameraTab() || section === 'camera'
  const tabs = sections.filter((it) => it !== 'camera' || hasCameraTab)

  const [liveStage, setLiveStage] = useState<HTMLElement | null>(null)
  const [hasBegun, setHasBegun] = useState(false)
  const isReady = !!template.bitmap && !template.pending
  useEffect(() => {
    if (hasBegun || !isReady) return
    setHasBegun(true)
    if (!firstCheck || !isEmpty) return
    // A surface check begins in the editor only for a tray. A single part has its own form.
    if (firstCheck === 'surface') bench.checks.begin(firstCheck, true)
    else bench.checks.offer(firstCheck)
  }, [isReady])

  // Shapes are drawn on the template, by pointer or with Enter.
  const canvas = useRef<HTMLElement>(null)
  const isDrawing = !!bench.draw
  useEffect(() => {
    if (!isDrawing) return
    trial.setImage(undefined)
    canvas.current!.querySelector<HTMLElement>('.pane')?.focus()
  }, [isDrawing, trial.image])
  // A colour is picked on the template too.
  useEffect(() => void (bench.picker.isOn && trial.setImage(undefined)), [bench.picker.isOn])
  useEffect(() => void (trial.image && bench.picker.set(false)), [trial.image])
  useWholeImage(trial, isDrawing || section === 'template')

  const labelling: Labelling = {
    selected: collection.selected,
    select: collection.select,
    labelOf: (image) => labelOf(collection.itemOf(image)),
    mistakes,
    actions: (isGrid) => (
      <StripActions
        collection={collection}
        images={collection.selected}
        // One more click must not reverse the labels of many images.
        onDone={() => collection.select([])}
        only={isGrid ? ['good', 'bad', 'teaching', 'testing', 'remove'] : ['good', 'bad']}
      />
    ),
  }
  return (
    <div
      className={`recipe-editor ${section === 'general' ? 'wide-panel' : ''}`}
      {...dropTarget(readOnly ? () => {} : trial.choose)}
    >
      <section ref={canvas} className="editor-canvas" aria-label={text.image}>
        {section === 'camera' ? (
          <div ref={setLiveStage} className="live-stage camera-panel" />
        ) : (
          <Canvas trial={trial} bench={bench} />
        )}
      </section>
      {readOnly ? (
        <p className="filmstrip muted">{text.onlyEngineers}</p>
      ) : (
        <Filmstrip samples={trial} recipe={name} labelling={labelling}>
          {template.image && (
            <Sample
              image={template.image}
              name={text.sections.template}
              verdict={templateVerdict ? parseVerdict(templateVerdict) : undefined}
              current={!trial.image}
              onShow={() => trial.setImage(undefined)}
            />
          )}
        </Filmstrip>
      )}
      <section className="editor-panel" aria-label={text.panel}>
        <div className="panel-tabs">
          {tabs.map((it) => (
            <button
              key={it}
              className="tab"
              aria-current={it === section}
              onClick={() => bench.open(it)}
            >
              {text.sections[it]}
            </button>
          ))}
          {!readOnly && (
            <button
              className="tab add"
              aria-label={text.addCheck}
              aria-current={section === 'add'}
              onClick={() => bench.open('add')}
            >
              <Plus size={16} />
              {text.add}
            </button>
          )}
        </div>
        {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a viewer's keyboard must scroll it */}
        <div key={section} className="panel-body" tabIndex={readOnly ? 0 : undefined}>
          {notes}
          <MarginQuestion />
          {section === 'checks' && <ChecksPanel bench={bench} />}
          {section === 'add' && <AddPanel bench={bench} />}
          {section === 'template' && <TemplatePanel bench={bench} />}
          {section === 'camera' && <CameraTab trial={trial} stage={liveStage} />}
          {section === 'general' && <GeneralTab />}
        </div>
        {foot}
      </section>
    </div>
  )
}

function Canvas({ trial, bench }: { trial: Trial; bench: Bench }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { recipe, readOnly, template, response, isStale, isBlocked } = useEditing()
  const sample = useBitmap(trial.image && sourceOf(trial.image))
  const bitmap = trial.image ? sample.value : template.bitmap
  const judgement = response?.judgement
  const stats = judgement?.imageStats
  // The size stays while the next image loads, so that the zoom does too.
  const size = stats?.width ? stats : (bitmap ?? template.bitmap)
  const moves = trial.image && !['', 'none'].includes(textAt(recipe, ['reference', 'align']))
  // The details of several checks on one feature would hide each other.
  const own = bench.tool
    ? resultsOf(judgement?.regions ?? [], bench.selected!.finder ?? bench.selected!.label)
    : judgement?.regions
  // The objects are shown even before their check is taught, but the image then has no verdict.
  const finders = isBlocked && !readOnly ? findersOf(recipe) : []
  const found = useFinders(finders, trial.image ?? template.image)
  const drawn = response
    ? {
        ...response,
        sketches: response.sketches.filter(({ name }) => own?.some((it) => it.name === name)),
      }
    : found.response
  const isLocated = stats?.pose || stats?.aligned
  return (
    <>
      {size ? (
        <Drawing
          {...{ bitmap, size }}
          isStale={isStale || found.pending}
          response={drawn}
          idle={finders.map((it) => textAt(recipe, [...it.path, 'name']))}
          label={trial.image ? text.sampleShown : text.templateShown}
          pose={moves && judgement ? poseOf(judgement) : undefined}
          shapes={moves && !isLocated ? [] : [...bench.shapes, ...bench.boxes]}
          margin={trial.image ? 0 : marginOf(recipe)}
          selected={bench.box ?? bench.selected}
          onSelect={bench.select}
          onDrawn={bench.draw}
          draft={bench.draft}
          drawsCircle={bench.drawsCircle}
          ring={moves && !isLocated ? undefined : bench.ring}
          onRing={bench.setRing}
          onPicked={bench.pick}
          showsColour={bench.showsColour}
          onChanged={readOnly || moves ? undefined : bench.reshape}
          onRemove={bench.box ? undefined : bench.remove}
          onPitch={bench.box ? undefined : bench.setPitch}
        />
      ) : (
        <div className="no-template">
          <h2>{template.pending ? t.loading : text.noReference}</h2>
          <ErrorText error={template.error} />
          {!readOnly && !template.pending && <ReferenceChooser />}
        </div>
      )}
      {!trial.image && <NotVerified tool={bench.tool} />}
      <div className="canvas-title">
        {response && <Summary response={response} stale={isStale} />}
        {size && <b>{trial.image ? nameOf(trial.image) : text.sections.template}</b>}
        {!trial.image && template.cutFrom && !readOnly && <span>{text.cutOut}</span>}
        {isStale && !response && <span role="status">{text.judging}</span>}
        {template.keys.length > 1 && (
          <select
            aria-label={text.whichReference}
            value={template.key}
            onChange={({ target }) => template.choose(target.value)}
          >
            {template.keys.map((key) => (
              <option key={key}>{key}</option>
            ))}
          </select>
        )}
      </div>
    </>
  )
}
