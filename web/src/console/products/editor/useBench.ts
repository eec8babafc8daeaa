// What the canvas and the panel share: the shapes, the selection, and what a drag on the image does.
import { useEffect, useState } from 'react'
import { useApp } from '../../../app/context.ts'
import { parseVerdict } from '../../../state/item.ts'
import type { Point } from '../../../viewer/geometry.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { useEditing, worstOf } from './context.ts'
import type { ShownShape } from './Drawing.tsx'
import { texts } from './i18n/index.ts'
import { addShape, boundsOf, fieldOf, listAt, removeShape, setOutline } from './recipe.ts'
import { shapeLists, shapesOf, templateOf, textAt } from './recipe.ts'
import type { Outline, Recipe, ShapeKind } from './recipe.ts'
import { boxesOf, checkNamed, kindOf } from './toolKinds.ts'
import { useChecks } from './useChecks.ts'
import { setValue, valueAt } from './yamlEdit.ts'

type Section = 'checks' | 'add' | 'template' | 'camera' | 'general'

const draftShape: Omit<ShownShape, keyof Outline> = {
  id: 'draft',
  kind: 'region',
  index: -1,
  path: [],
  label: '',
  className: 'pattern',
}

export function useBench() {
  const { language } = useApp()
  const text = useTexts(texts)
  const { recipe, template, tried, changeText } = useEditing()
  const [section, setSection] = useState<Section>('checks')
  /** What is being drawn, other than a check. A region is then one in which defects are ignored. */
  const [mode, setMode] = useState<ShapeKind>()
  const [selectedID, setSelectedID] = useState<string>()
  const [boxID, setBoxID] = useState<string>()
  const show = (id?: string) => {
    setSelectedID(id)
    setSection(id?.startsWith('reference') ? 'template' : 'checks')
  }
  const [wantsCircle, setWantsCircle] = useState(false)
  /** The region in which the next click picks a point, if its tool takes one. A new check begins like that. */
  const [pickingID, setPickingID] = useState<string>()
  const checks = useChecks((id) => {
    show(id)
    setPickingID(id)
    setWantsCircle(false)
  })
  const { adding } = checks

  const shapes = shapesOf(recipe)
    .filter((shape) => ['', template.key].includes(templateOf(recipe, shape, template.keys)))
    .map((shape): ShownShape => {
      const { kind, index, path } = shape
      if (kind !== 'region') {
        return { ...shape, label: text.numbered[kind](index + 1), className: kind }
      }
      const label = textAt(recipe, [...path, 'name'])
      const verdict = worstOf(tried, label)?.verdict
      const excludes = textAt(recipe, [...path, 'kind']) === 'exclude'
      const className = verdict ? `verdict-${parseVerdict(verdict)}` : 'checked'
      return { ...shape, label, className: excludes ? 'excluded' : className }
    })
  const listed = shapes.filter(
    ({ kind }) => section === (kind === 'region' ? 'checks' : 'template'),
  )
  // A finder only prepares the check of its objects, so that check is the one to show first.
  const first = listed.find(({ finder }) => finder && finder === listed[0].label) ?? listed.at(0)
  const byDefault = section === 'checks' && recipe.model === undefined ? first : undefined
  const selected = listed.find(({ id }) => id === selectedID) ?? byDefault
  const tool = selected ? textAt(recipe, [...selected.path, 'tool']) : ''
  const boxes = boxesOf(recipe, tool, language).map((it) => ({
    ...selected!,
    ...it,
    className: 'pattern',
  }))
  const box = boxes.find(({ id }) => id === boxID)
  const toolKind = kindOf(valueAt(recipe, ['tools', tool]) as Recipe)
  const settings = ['tools', tool, toolKind?.name ?? '']
  const ringKey = toolKind?.ringOf?.(
    valueAt(recipe, settings) as Recipe,
    box?.path.slice(settings.length),
  )
  const isPicking = !!toolKind?.picks && pickingID === selected?.id
  const pick = ({ x, y }: Point) => {
    checks.retake(selected!, { [toolKind!.picks!]: `${Math.floor(x)},${Math.floor(y)}` })
    setPickingID(undefined)
  }

  const stopDrawing = () => {
    setPickingID(undefined)
    setWantsCircle(false)
    setMode(undefined)
    checks.cancel()
  }
  useEffect(stopDrawing, [template.key])
  const select = (id?: string) => {
    setBoxID(id)
    if (id && [selected, ...boxes].some((it) => it?.id === id)) return // a box keeps its region selected
    stopDrawing()
    if (id) show(id)
    else if (!byDefault) setSelectedID(undefined)
  }
  const add = (kind: ShapeKind, outline: Outline, settings: Recipe) => {
    changeText((yaml) => addShape(yaml, kind, outline, settings))
    select(fieldOf([...shapeLists[kind], listAt(recipe, shapeLists[kind]).length]))
  }
  const drawShape = (outline: Outline) => {
    const key = template.keys.length > 1 ? template.key : undefined
    const view = listAt(recipe, ['views'])
      .map(String)
      .find((it) => it === key)
    const ignored = { name: 'ignored', kind: 'exclude', view }
    add(mode!, outline, mode === 'region' ? ignored : { template: key })
  }
  const reshapeRegion = (outline: Outline, source?: string) =>
    checks.follow(selected!, (yaml) => setOutline(yaml, selected!.path, outline), source)
  const reshapeBox = (outline: Outline, source?: string) =>
    checks.follow(selected!, (yaml) => setValue(yaml, box!.path, boundsOf(outline)), source)
  const reshape = box ? reshapeBox : reshapeRegion
  return {
    ...{ section, mode, setMode, checks, shapes, listed, selected, tool, boxes, box, select, add },
    reshapeRegion,
    /** The place that was drawn for a new check. It stays after a refusal, so that it can be adjusted. */
    draft: adding?.isDrawn ? { ...draftShape, ...adding.outline! } : undefined,
    drawsCircle: wantsCircle || !!checkNamed(adding?.kind)?.isRound,
    setWantsCircle,
    ring: ringKey && Number(textAt(recipe, [...settings, ...ringKey])),
    setRing: (share: number) =>
      checks.follow(selected!, (yaml) => setValue(yaml, [...settings, ...ringKey!], share)),
    picker: {
      isOn: isPicking,
      set: (isOn: boolean) => setPickingID(isOn ? selected?.id : undefined),
    },
    showsColour: toolKind?.picks === 'colour',
    pick: isPicking ? pick : undefined,
    /** Absent for a region that stands for each object, because it has no place of its own. */
    reshape: selected?.finder ? undefined : reshape,
    setPitch: (pitch: number[]) =>
      changeText(
        (yaml) => setValue(yaml, [...selected!.path, 'repeat', 'pitch_px'], pitch),
        'pitch',
      ),
    /** Present while a drag draws a box. */
    draw: adding && !adding.isUndecided ? checks.place : mode && drawShape,
    open(to: Section) {
      stopDrawing()
      setSection(to)
    },
    remove() {
      changeText((yaml) => removeShape(yaml, selected!))
      stopDrawing()
      setSelectedID(undefined)
    },
  }
}

export type Bench = ReturnType<typeof useBench>
