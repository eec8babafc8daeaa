import { useEffect, useRef, useState } from 'react'
import { Dialog } from '../../ui/Dialog.tsx'
import type { Size } from '../../viewer/geometry.ts'
import type { Box } from '../../wire.gen.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { once } from '../ui/once.ts'
import { useTexts } from '../ui/useTexts.ts'
import { BoxEditor } from './BoxEditor.tsx'
import { texts } from './i18n/index.ts'
import { Caption, Preview } from './Preview.tsx'
import { useSize, type Sample } from './samples.ts'
import type { Teaching } from './useTeaching.ts'

const inWholePixels = (box: Box, size?: Size): Box => ({
  x1: Math.max(Math.floor(box.x1), 0),
  y1: Math.max(Math.floor(box.y1), 0),
  x2: Math.min(Math.ceil(box.x2), size?.width ?? Infinity),
  y2: Math.min(Math.ceil(box.y2), size?.height ?? Infinity),
})

/** Shows the samples of a tour one by one. Of a bad part, it asks where the defect is. */
export function SampleDialog({ teaching, sample }: { teaching: Teaching; sample: Sample }) {
  const text = useTexts(texts)
  const { ids, at } = teaching.tour!
  const { size, error } = useSize(sample)
  // The boxes are saved when the engineer leaves the image, so that correcting a slip needs no reason.
  const [drawn, setDrawn] = useState<{ id: string; boxes: Box[] }>()
  const boxes = drawn?.id === sample.id ? drawn.boxes : sample.boxes
  const leave = (step: number, marks = boxes) => teaching.leave(sample, marks, step)
  const screened = teaching.screened(sample)
  const isBad = sample.label === 'bad'
  const isUnmarked = isBad && boxes.length === 0
  const inImage = (box: Box) => inWholePixels(box, size)
  const guess = isUnmarked && screened?.guess ? inImage(screened.guess) : undefined
  const objects = teaching.objectsOf(sample).map(inImage)
  const hints =
    objects.length > 0 ? text.objectHints : { guess: text.guessHint, draw: text.drawHint }

  const primary = useRef<HTMLButtonElement>(null)
  const warning = useRef<HTMLParagraphElement>(null)
  // The warning takes the focus, so that Enter does nothing until the person has chosen.
  const isSuspect = !!guess && !!screened?.guessOnBackground
  const focus = () => (warning.current ?? primary.current)!.focus({ preventScroll: true })
  useEffect(focus, [at, isSuspect])
  return (
    <Dialog
      title={isBad ? text.whereIsIt : sample.name}
      className="teach-sample"
      persistent
      onClose={() => leave(0)}
    >
      {isBad && (
        <Note tone={isSuspect ? 'warning' : 'neutral'}>
          {isSuspect ? (
            <p ref={warning} tabIndex={-1} role="alert">
              {text.guessOnBackground}
            </p>
          ) : (
            <p>{guess ? hints.guess : hints.draw}</p>
          )}
        </Note>
      )}
      {screened?.doubtful && <p className="hint">{text.lookAtPart}</p>}
      <div
        className="teach-stage"
        style={size && { maxWidth: `max(320px, ${(56 * size.width) / size.height}vh)` }}
      >
        <Caption sample={sample} screened={screened} />
        {isBad ? (
          <BoxEditor
            {...{ sample, boxes, guess, objects }}
            labels={{ box: text.box, add: text.addBox }}
            onChange={(to) => setDrawn({ id: sample.id, boxes: to })}
            onDrawn={focus}
          />
        ) : (
          size && <Preview {...{ sample, screened, size }} />
        )}
      </div>
      <ErrorText error={error || teaching.correction.error} />
      <div className="button-row">
        <p className="grow" role="status">
          {text.position(at + 1, ids.length)}
        </p>
        <button className="button-secondary" onClick={() => leave(0)}>
          {text.close}
        </button>
        <button className="button-secondary" disabled={at === 0} onClick={() => leave(-1)}>
          {text.back}
        </button>
        {guess && (
          <button className="button-secondary" {...once(() => leave(1, []))}>
            {text.noBox}
          </button>
        )}
        {isSuspect && (
          <button className="button-secondary" {...once(() => leave(1, [guess]))}>
            {text.defectIsThere}
          </button>
        )}
        <button
          ref={primary}
          disabled={isSuspect}
          className="button-primary"
          {...once(() => leave(1, guess ? [guess] : boxes))}
        >
          {guess && !isSuspect ? text.acceptGuess : text.next} <kbd aria-hidden="true">Enter</kbd>
        </button>
      </div>
    </Dialog>
  )
}
