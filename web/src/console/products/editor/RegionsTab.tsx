import { Crosshair, ImageUp, MousePointer2, Pentagon, SquareDashed } from 'lucide-react'
import { useState, type DragEventHandler, type ReactNode } from 'react'
import { apiURL } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { parseVerdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { Dialog } from '../../../ui/Dialog.tsx'
import type { Judgement } from '../../../wire.gen.ts'
import { Card, ErrorText, Status } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { useBitmap } from '../try/Stage.tsx'
import { useEditing } from './context.ts'
import { Drawing, type ShownShape } from './Drawing.tsx'
import { texts } from './i18n/index.ts'
import {
  addShape,
  boundsOf,
  fieldOf,
  keyOf,
  listAt,
  modelOf,
  removeShape,
  setOutline,
} from './recipe.ts'
import { shapeLists, shapesOf, templateOf, textAt, type Outline, type ShapeKind } from './recipe.ts'
import { ReferenceChooser } from './ReferenceChooser.tsx'
import { LocatorSettings, ShapeSettings } from './ShapeSettings.tsx'
import { boxesOf } from './toolKinds.ts'
import { ToolSettings } from './ToolSettings.tsx'
import { setValue } from './yamlEdit.ts'

const modes = [
  ['select', MousePointer2],
  ['region', SquareDashed],
  ['pattern', Crosshair],
  ['mask', Pentagon],
] as const

/** The id of what is listed beside the shapes. */
const locator = 'reference'

interface Props {
  /** The keys of the templates, and the views that lack one. */
  keys: string[]
  shownKey: string
  onKey(key: string): void
  onDrop: DragEventHandler
  /** Of the test image, by the recipe as it is now. */
  judgement?: Judgement
  /** The test image. */
  children: ReactNode
}

export function RegionsTab({ keys, shownKey, onKey, onDrop, judgement, children }: Props) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { edit, recipe, readOnly, changeText } = useEditing()
  const [mode, setMode] = useState<ShapeKind | 'select'>('select')
  const [selectedID, setSelectedID] = useState<string>()
  const [boxID, setBoxID] = useState<string>()
  const [replacing, setReplacing] = useState(false)
  const template = edit.templates.find((candidate) => keyOf(candidate) === shownKey)
  const image = useBitmap(
    template &&
      (template.file ?? apiURL('/v1/templates/{sha256}', { path: { sha256: template.sha256! } })),
  )
  const bitmap = image.value

  const verdictOf = (name: string) => judgement?.regions.find((g) => g.name === name)?.verdict
  const shapes = shapesOf(recipe)
    .filter((shape) => ['', shownKey].includes(templateOf(recipe, shape, keys)))
    .map((shape): ShownShape => {
      const { kind, index, path } = shape
      if (kind !== 'region') {
        return { ...shape, label: text.numbered[kind](index + 1), className: kind }
      }
      const label = textAt(recipe, [...path, 'name'])
      const verdict = verdictOf(label)
      const excludes = textAt(recipe, [...path, 'kind']) === 'exclude'
      const className = verdict ? `verdict-${parseVerdict(verdict)}` : 'checked'
      return { ...shape, label, className: excludes ? 'excluded' : className }
    })
  const selected = shapes.find(({ id }) => id === selectedID)
  const tool = selected ? textAt(recipe, [...selected.path, 'tool']) : ''
  const boxes = boxesOf(recipe, tool, text).map((box) => ({
    ...selected!,
    ...box,
    className: 'pattern',
  }))
  const box = boxes.find(({ id }) => id === boxID)
  const reshapeBox = (outline: Outline, source?: string) =>
    changeText((yaml) => setValue(yaml, box!.path, boundsOf(outline)), source)
  const select = (id?: string) => {
    setBoxID(id)
    if (!boxes.some((it) => it.id === id)) setSelectedID(id) // a box keeps its region selected
    setMode('select')
  }
  const add = (kind: ShapeKind, outline: Outline, settings: Record<string, unknown>) => {
    changeText((yaml) => addShape(yaml, kind, outline, settings))
    select(fieldOf([...shapeLists[kind], listAt(recipe, shapeLists[kind]).length]))
  }
  const draw = (kind: ShapeKind) => (outline: Outline) => {
    const isView = listAt(recipe, ['views']).map(String).includes(shownKey)
    const place = kind === 'region' ? isView && { view: shownKey } : { template: shownKey }
    add(kind, outline, (keys.length > 1 && place) || {})
  }
  const remove = () => {
    if (selected) changeText((yaml) => removeShape(yaml, selected))
    select()
  }
  const reshape = (outline: Outline, source?: string) =>
    changeText((yaml) => setOutline(yaml, selected!.path, outline), source)

  const reshapeSelection = box ? reshapeBox : reshape
  const showsWhole = recipe.model !== undefined && !selected && selectedID !== locator
  const hint = mode === 'select' ? text.selectHint[selected ? 'one' : 'none'] : text.drawHint[mode]
  return (
    <div className="regions-tab" onDragOver={(event) => event.preventDefault()} onDrop={onDrop}>
      <section className="card drawing" aria-label={text.referenceAndRegions}>
        <div className="button-row">
          {keys.length > 1 && (
            <select
              aria-label={text.whichReference}
              value={shownKey}
              onChange={(e) => onKey(e.target.value)}
            >
              {keys.map((key) => (
                <option key={key}>{key}</option>
              ))}
            </select>
          )}
          {bitmap && !readOnly && (
            <>
              {modes.map(([name, Icon]) => (
                <button
                  key={name}
                  className="tool-button"
                  aria-pressed={mode === name}
                  onClick={({ currentTarget }) => {
                    setMode(name)
                    currentTarget.closest('section')!.querySelector<HTMLElement>('.pane')!.focus()
                  }}
                >
                  <Icon size={17} />
                  {text.mode[name]}
                </button>
              ))}
              <span className="grow" />
              <button
                className="tool-button"
                title={text.replace}
                aria-label={text.replace}
                onClick={() => setReplacing(true)}
              >
                <ImageUp size={18} />
              </button>
            </>
          )}
        </div>
        {bitmap && (
          <Drawing
            key={shownKey}
            bitmap={bitmap}
            shapes={[...shapes, ...boxes]}
            selected={box ?? selected}
            onSelect={select}
            onDrawn={mode === 'select' ? undefined : draw(mode)}
            onChanged={readOnly ? undefined : reshapeSelection}
            onRemove={box ? undefined : remove}
          />
        )}
        {bitmap && !readOnly && <p className="muted">{hint}</p>}
        {image.pending && <p className="muted">{t.loading}</p>}
        <ErrorText error={image.error} />
        {(!template || image.error) && (
          <>
            <h2>{text.noReference}</h2>
            {!readOnly && <ReferenceChooser templateKey={shownKey} />}
          </>
        )}
      </section>
      <div className="side">
        <Card title={text.checks}>
          <div className="shape-list">
            {template && (
              <Row
                current={selectedID === locator}
                title={text.locator}
                onClick={() => select(locator)}
              >
                <span className="muted">
                  {text.alignShort[textAt(recipe, ['reference', 'align']) || 'none']}
                </span>
              </Row>
            )}
            {recipe.model !== undefined && (
              <Row current={showsWhole} title={text.wholeImage} onClick={() => select()}>
                <State tool="" verdict={judgement?.verdict} />
              </Row>
            )}
            {shapes.map(({ id, kind, label, path }) => (
              <Row key={id} current={id === selected?.id} title={label} onClick={() => select(id)}>
                {kind === 'region' && <Purpose path={path} verdict={verdictOf(label)} />}
              </Row>
            ))}
            {boxes.map(({ id, label }) => (
              <Row key={id} current={id === boxID} title={label} onClick={() => select(id)}>
                <span className="muted">{tool}</span>
              </Row>
            ))}
          </div>
        </Card>
        <fieldset disabled={readOnly}>
          {selected && (
            <ShapeSettings
              key={selected.id}
              shape={selected}
              image={bitmap}
              onChanged={reshape}
              onCopy={(outline, settings) => add(selected.kind, outline, settings)}
              onRemove={remove}
            />
          )}
          {(tool || showsWhole) && (
            <ToolSettings
              tool={tool}
              region={selected ? textAt(recipe, [...selected.path, 'name']) : ''}
              shownKey={shownKey}
            />
          )}
          {(selected ? selected.kind !== 'region' : selectedID === locator) && <LocatorSettings />}
        </fieldset>
      </div>
      {children}
      {replacing && (
        <Dialog title={text.replace} className="form-dialog" onClose={() => setReplacing(false)}>
          <p>{text.replaceHint}</p>
          <ReferenceChooser templateKey={shownKey} onDone={() => setReplacing(false)} />
          <div className="button-row end">
            <button className="button-secondary" onClick={() => setReplacing(false)}>
              {t.cancel}
            </button>
          </div>
        </Dialog>
      )}
    </div>
  )
}

function Row(props: { title: string; current: boolean; onClick(): void; children: ReactNode }) {
  return (
    <button aria-current={props.current} onClick={props.onClick}>
      <b>{props.title}</b>
      {props.children}
    </button>
  )
}

function Purpose({ path, verdict }: { path: (string | number)[]; verdict?: string }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const tool = textAt(recipe, [...path, 'tool'])
  const kind = textAt(recipe, [...path, 'kind'])
  if (!tool && !kind) return <Status tone="warning">{text.noTool}</Status>
  return (
    <>
      <span className="muted">{tool || text.kindShort[kind]}</span>
      {tool && <State tool={tool} verdict={verdict} />}
    </>
  )
}

/** What a tool still needs, or else what it has said of the test image. */
function State({ tool, verdict }: { tool: string; verdict?: string }) {
  const text = useTexts(texts)
  const { recipe, missing, outdated } = useEditing()
  const model = modelOf(recipe, tool)
  if (missing.includes(model)) return <Status tone="warning">{text.notTaught}</Status>
  if (verdict) return <VerdictBadge verdict={parseVerdict(verdict)} />
  return outdated.includes(model) && <Status tone="warning">{text.teachAgain}</Status>
}
