// The border of the template that a shift may move out of the image: the question, the setting and the drawing.
import { useState } from 'react'
import type { Point, Size } from '../../../viewer/geometry.ts'
import { Field, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { cornersOf, useBitmap } from '../try/Stage.tsx'
import { useEditing } from './context.ts'
import { NumberSetting } from './controls.tsx'
import { texts } from './i18n/index.ts'
import { listAt, textAt, type Recipe } from './recipe.ts'
import { setValue, valueAt } from './yamlEdit.ts'
import './margin.css'

const path = ['reference', 'unseen_margin_px']

/** The region of a tool must always be seen, so only a model of the whole image has a margin. */
const canHaveMargin = (recipe: Recipe) =>
  textAt(recipe, ['reference', 'align']) === 'translation' && recipe.model !== undefined

export const marginOf = (recipe: Recipe) =>
  canHaveMargin(recipe) ? Number(valueAt(recipe, path)) || 0 : 0

/** Whether the recipe says neither which margin may leave the image, nor for each view which regions matter. */
export function lacksMargin(recipe: Recipe): boolean {
  const included = (listAt(recipe, ['regions']) as Recipe[]).filter((it) => it?.kind === 'include')
  const views = listAt(recipe, ['views'])
  const isWhole = (view: unknown) => !included.some((it) => !it.view || it.view === view)
  return (
    canHaveMargin(recipe) &&
    valueAt(recipe, path) === undefined &&
    Math.round(Number(valueAt(recipe, ['reference', 'max_shift_px']))) > 1 &&
    (views.length > 0 ? views : ['']).some(isWhole)
  )
}

export const isMargin = (typed: string) => typed !== '' && Number(typed) >= 0

export function MarginField({ value, onChange }: { value: string; onChange(typed: string): void }) {
  const text = useTexts(texts).margin
  return (
    <Field label={text.label} hint={text.hint}>
      <input type="number" min={0} value={value} onChange={(e) => onChange(e.target.value)} />
    </Field>
  )
}

/** Stands until the recipe has an answer, which may be 0. */
export function MarginQuestion() {
  const text = useTexts(texts).margin
  const { recipe, readOnly, changeText } = useEditing()
  const [typed, setTyped] = useState('')
  if (readOnly || !lacksMargin(recipe)) return null
  return (
    <div className="margin-question">
      <Note tone="warning">{text.question}</Note>
      <MarginField value={typed} onChange={setTyped} />
      <button
        className="button-secondary"
        disabled={!isMargin(typed)}
        onClick={() => changeText((yaml) => setValue(yaml, path, Number(typed)))}
      >
        {text.accept}
      </button>
    </div>
  )
}

export function MarginSetting() {
  const text = useTexts(texts).margin
  const { recipe } = useEditing()
  if (!canHaveMargin(recipe) || lacksMargin(recipe)) return null
  return <NumberSetting label={text.label} hint={text.hint} path={path} placeholder="0" required />
}

interface BandProps {
  size: Size
  px: number
  /** Writes corners in pixels of the image as the points of an SVG shape. */
  place(corners: Point[]): string
}

export function MarginBand({ size: { width, height }, px, place }: BandProps) {
  if (!(px > 0)) return null
  const inset = (by: number) =>
    place(cornersOf({ x1: by, y1: by, x2: width - by, y2: height - by }))
  const inner = inset(Math.min(px, width / 2, height / 2))
  return <path className="unseen-margin" d={`M${inset(0)}Z M${inner}Z`} />
}

const asPoints = (corners: Point[]) => corners.map(({ x, y }) => `${x},${y}`).join(' ')

/** A small copy of the template with its margin, for a form that has no editor beside it. */
export function MarginPreview({ template, px }: { template: File; px: number }) {
  const text = useTexts(texts).margin
  const { value: bitmap } = useBitmap(template)
  if (!bitmap) return null
  const { width, height } = bitmap
  const draw = (canvas: HTMLCanvasElement | null) =>
    canvas?.getContext('2d')!.drawImage(bitmap, 0, 0)
  return (
    <div className="margin-preview" role="img" aria-label={text.shown}>
      <canvas ref={draw} width={width} height={height} />
      <svg viewBox={`0 0 ${width} ${height}`}>
        <MarginBand size={bitmap} px={px} place={asPoints} />
      </svg>
    </div>
  )
}
