// What a proposal cannot tell from the template, and what it leaves unchecked. See ADR 0175.
import { useEffect, useRef } from 'react'
import { useApp } from '../../../app/context.ts'
import type { ProposalOption, ProposalQuestion } from '../../../wire.gen.ts'
import { Field } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { useEditing } from './context.ts'
import { texts } from './i18n/index.ts'
import { findsOnly } from './objects/rules.ts'
import { boundsOf, listAt, toolPath, type Recipe } from './recipe.ts'
import { kindOf } from './toolKinds.ts'
import type { Bench } from './useBench.ts'
import { valueAt } from './yamlEdit.ts'
import './questions.css'

/** Stands in place of a check's form. Each answer leads to a new proposal. */
export function Questions({ bench, questions }: { bench: Bench; questions: ProposalQuestion[] }) {
  const text = useTexts(texts).questions
  const { checks, selected } = bench
  return (
    <div className="questions" aria-busy={checks.retaken.pending}>
      {questions.map((question, i) => {
        const Choice = question.subject ? TextChoice : PictureChoice
        return (
          <div key={question.id}>
            {question.kind !== questions[i - 1]?.kind && <b>{text.titles[question.kind]}</b>}
            <Choice
              question={question}
              onChosen={(option) => checks.retake(selected!, { [question.id]: option })}
            />
            {question.kind !== questions[i + 1]?.kind && (
              <p className="muted">{text.hints[question.kind]}</p>
            )}
          </div>
        )
      })}
      <button className="button-secondary" onClick={() => checks.closeQuestions(selected!)}>
        {text.done}
      </button>
    </div>
  )
}

/** The question without whose answer the node proposes nothing for a new check. */
export function FirstQuestion({ bench }: { bench: Bench }) {
  const text = useTexts(texts).questions
  const { added, answer } = bench.checks
  const question = added.value
  if (added.pending || !question) return null
  return (
    <div className="questions">
      <b>{text.onlyHoles}</b>
      <PictureChoice question={question} onChosen={(option) => answer({ [question.id]: option })} />
    </div>
  )
}

interface ChoiceProps {
  question: ProposalQuestion
  onChosen(option: string): void
}

function TextChoice({ question: { subject, options, chosen }, onChosen }: ChoiceProps) {
  const text = useTexts(texts).questions
  const dates = options.filter(({ date }) => date)
  const isAmbiguous = dates.length > 1 && dates.some(({ id }) => id === chosen)
  // The month is spelt out, so that nobody can swap it with the day.
  const spelt = (date: string) =>
    new Date(date).toLocaleDateString(text.locale, {
      timeZone: 'UTC',
      year: 'numeric',
      month: 'short',
      day: date.length > 'YYYY-MM'.length ? 'numeric' : undefined,
    })
  return (
    <Field label={subject} hint={isAmbiguous ? text.whichOrder : undefined}>
      <select value={chosen} onChange={({ target }) => onChosen(target.value)}>
        {options.map(({ id, date }) => (
          <option key={id} value={id}>
            {date ? text.date(spelt(date), id) : (text.options[id] ?? id)}
          </option>
        ))}
      </select>
    </Field>
  )
}

function PictureChoice({ question: { kind, options, chosen }, onChosen }: ChoiceProps) {
  const text = useTexts(texts).questions
  // All pictures show the same detail, which is the largest of the options' first objects.
  const [detail] = options
    .map(({ marks }) => boundsOf({ corners: marks[0].points, isBox: false }))
    .toSorted((a, b) => longerSide(b) - longerSide(a))
  // A gauge lists its current edge first, but the buttons must not swap places under the pointer.
  const shown = kind === 'edge' ? options.toSorted((a, b) => a.id.localeCompare(b.id)) : options
  return (
    <div className="picture-choice">
      {shown.map((option) => (
        <button
          key={option.id}
          aria-pressed={option.id === chosen}
          onClick={() => onChosen(option.id)}
        >
          <Picture option={option} detail={detail} />
          {text.options[`${kind}_${option.id}`]}
        </button>
      ))}
    </div>
  )
}

const longerSide = ([x1, y1, x2, y2]: number[]) => Math.max(x2 - x1, y2 - y1)

/** In pixels of the canvas, which is shown at about half this size. */
const pictureSide = 200

/** A detail of the template, with what the tool would find there. */
function Picture({ option, detail }: { option: ProposalOption; detail: number[] }) {
  const { bitmap } = useEditing().template
  const canvas = useRef<HTMLCanvasElement>(null)
  useEffect(() => {
    if (!bitmap) return
    const pen = canvas.current!.getContext('2d')!
    const zoom = pictureSide / (1.25 * longerSide(detail))
    const shift = (axis: number) => (pictureSide - zoom * (detail[axis] + detail[axis + 2])) / 2
    pen.resetTransform()
    pen.clearRect(0, 0, pictureSide, pictureSide)
    pen.setTransform(zoom, 0, 0, zoom, shift(0), shift(1))
    pen.drawImage(bitmap, 0, 0)
    pen.strokeStyle = '#0a84ff'
    pen.lineWidth = 4 / zoom
    for (const { role, points } of option.marks) {
      pen.beginPath()
      for (const { x, y } of points) {
        if (role === 'object') pen.lineTo(x, y)
        else pen.rect(x, y, 1 / zoom, 1 / zoom)
      }
      pen.closePath()
      pen.stroke()
    }
  }, [bitmap, option])
  return <canvas ref={canvas} width={pictureSide} height={pictureSide} />
}

/** Says what the selected check does not verify, while an edit with proposed settings is unsaved. */
export function NotVerified({ tool }: { tool: string }) {
  const { language } = useApp()
  const text = useTexts(texts).notVerified
  const { recipe, isDirty } = useEditing()
  const settings = valueAt(recipe, toolPath(tool)) as Recipe | undefined
  const kind = kindOf(settings)
  if (!isDirty || !kind || !settings?.proposed) return null
  const lacks = (key: string) =>
    kind.name === 'count' && !findsOnly(settings) && listAt(settings, ['count', key]).length === 0
  return (
    <p className="not-verified">
      {kind.notVerified?.(settings[kind.name] as Recipe, language) ??
        kind.texts[language].notVerified}{' '}
      {lacks('colour') && text.colour} {lacks('aspect_ratio') && text.shape}{' '}
      {!findsOnly(settings) && <b>{text.tryBadPart}</b>}
    </p>
  )
}
