// The step in which a person chooses the belt's area, and gives every part a box in a few frames.
import { useMemo, useState, type KeyboardEvent, type ReactNode } from 'react'
import type { Box } from '../../wire.gen.ts'
import { BoxCanvas } from '../products/editor/tools/detector/BoxCanvas.tsx'
import { clickSize, moved, sizeOf, withinImage } from '../products/editor/tools/detector/boxes.ts'
import type { Labelled } from '../products/editor/tools/detector/boxes.ts'
import '../products/editor/tools/detector/style.css'
import { useAnswer } from '../products/try/useAnswer.ts'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { fetchFrame, wholeOf, type Marked, type Marks } from './api.ts'
import { texts } from './i18n/index.ts'

/** Mirrors beltteach.maxMarkedFrames. */
const maxFrames = 10
/** A smaller area was drawn by mistake. Pixels of the frame. */
const minAreaSide = 32
const part = 'part'

interface Props {
  marks: Marks
  nameField: ReactNode
  hasName: boolean
  onChange(marks: Marks): void
  onDone(): void
}

/** The frame that lies furthest from all marked ones. */
function furthestFrame({ video, frames }: Marks): number {
  const distances = video.seconds.map((_, i) =>
    Math.min(...frames.map((it) => Math.abs(it.frame - i))),
  )
  return distances.indexOf(Math.max(...distances))
}

export function Marking({ marks, nameField, hasName, onChange, onDone }: Props) {
  const text = useTexts(texts)
  const { video, frames } = marks
  const [at, setAt] = useState(0)
  const [selected, setSelected] = useState(-1)
  const [drawsArea, setDrawsArea] = useState(false)
  const { frame, parts } = frames[at]
  // The picture is cut to the area, so that small parts are large enough to be marked.
  const view = useMemo(
    () => (drawsArea ? wholeOf(video.size!) : marks.area),
    [drawsArea, marks.area],
  )
  const picture = useAnswer(
    useMemo(
      () => (signal: AbortSignal) => fetchFrame(video, frame, view, signal),
      [video, frame, view],
    ),
  )
  const size = sizeOf(view)
  const inView = (boxes: Box[]) =>
    withinImage(
      boxes.map((box) => ({ box: moved(box, -view.x1, -view.y1), class: part })),
      size,
    )
  const boxes = inView(parts)

  const change = (to: Partial<Marked>) =>
    onChange({ ...marks, frames: frames.with(at, { ...frames[at], ...to }) })
  const setBoxes = (all: Labelled[]) =>
    change({ parts: withinImage(all, size).map(({ box }) => moved(box, view.x1, view.y1)) })
  const setArea = (drawn: Labelled[]) => {
    const [{ box } = { box: view }] = withinImage(drawn.slice(-1), size)
    const [x1, y1, x2, y2] = [box.x1, box.y1, box.x2, box.y2].map(Math.round)
    if (Math.min(x2 - x1, y2 - y1) < minAreaSide) return
    onChange({ ...marks, area: { x1, y1, x2, y2 } })
    setDrawsArea(false)
  }
  const show = (index: number) => {
    setAt(index)
    setSelected(-1)
  }
  const addFrame = () => {
    onChange({ ...marks, frames: [...frames, { frame: furthestFrame(marks), parts: [] }] })
    show(frames.length)
  }
  const removeBox = () => {
    setBoxes(boxes.toSpliced(selected, 1)) // Without a selection, this is the latest box.
    setSelected(-1)
  }
  const onKeyDown = ({ key }: KeyboardEvent) => {
    if ((key === 'Delete' || key === 'Backspace') && !drawsArea) removeBox()
  }
  const toggleArea = () => {
    setSelected(-1)
    setDrawsArea(!drawsArea)
  }

  const isNextEmpty = frames[at + 1]?.parts.length === 0
  const hasMarks = frames.some((it) => it.parts.length > 0)
  const examples = inView([...frames.flatMap((it) => it.parts), ...parts])
  return (
    <div className="belt-columns">
      {/* oxlint-disable-next-line jsx-a11y/no-static-element-interactions -- The keys come from the canvas. */}
      <div className="belt-stage" onKeyDown={onKeyDown} inert={picture.pending}>
        {picture.value && (
          <BoxCanvas
            bitmap={picture.value}
            size={size}
            zoom={1}
            boxes={drawsArea ? [] : boxes}
            classes={[part]}
            next={{ class: part, size: drawsArea ? undefined : clickSize(examples, part, size) }}
            selected={selected}
            mistakes={[]}
            offers={[]}
            onSelect={drawsArea ? () => {} : setSelected}
            onChange={drawsArea ? setArea : setBoxes}
          />
        )}
      </div>
      <div className="card belt-side">
        {nameField}
        <ErrorText error={picture.error} />
        {video.shortened && <Note tone="neutral">{text.shortened(video.seconds.length)}</Note>}
        <button className="button-secondary" aria-pressed={drawsArea} onClick={toggleArea}>
          {text.drawArea}
        </button>
        <p className="muted" role="status">
          {drawsArea ? text.areaHint : text.markHint}
        </p>
        <div className="button-row" role="group" aria-label={text.frames}>
          {frames.map((it, i) => (
            <button
              key={i}
              className="button-secondary"
              aria-pressed={i === at}
              onClick={() => show(i)}
            >
              {text.frame(i + 1, inView(it.parts).length)}
            </button>
          ))}
          {frames.length < maxFrames && <Button onClick={addFrame}>{text.addFrame}</Button>}
        </div>
        <Field
          label={text.second(video.seconds[frame].toFixed(1))}
          hint={boxes.length > 0 ? text.isFixed : undefined}
        >
          <input
            type="range"
            max={video.seconds.length - 1}
            value={frame}
            disabled={boxes.length > 0}
            onChange={({ target }) => change({ frame: target.valueAsNumber, parts: [] })}
          />
        </Field>
        <div className="button-row">
          <Button disabled={boxes.length === 0 || drawsArea} onClick={removeBox}>
            {selected < 0 ? text.removeLatest : text.removeSelected}
          </Button>
          <Button
            disabled={boxes.length === 0 || drawsArea}
            onClick={() => (setBoxes([]), setSelected(-1))}
          >
            {text.removeAll}
          </Button>
        </div>
        <div className="button-row end belt-next">
          <Button primary={!isNextEmpty} disabled={!hasMarks || !hasName} onClick={onDone}>
            {text.follow}
          </Button>
          {isNextEmpty && (
            <Button primary disabled={boxes.length === 0} onClick={() => show(at + 1)}>
              {text.nextFrame}
            </Button>
          )}
        </div>
      </div>
    </div>
  )
}
