import { useEffect, useRef, useState } from 'react'
import { Dialog } from '../../ui/Dialog.tsx'
import type { Box } from '../../wire.gen.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { BoxEditor } from './BoxEditor.tsx'
import { texts } from './i18n/index.ts'
import { Caption, Preview } from './Preview.tsx'
import { enlarge, type Sample } from './samples.ts'
import type { Teaching } from './useTeaching.ts'

const inWholePixels = (box: Box, { width, height }: Sample): Box => ({
  x1: Math.max(Math.floor(box.x1), 0),
  y1: Math.max(Math.floor(box.y1), 0),
  x2: Math.min(Math.ceil(box.x2), width),
  y2: Math.min(Math.ceil(box.y2), height),
})

/** The sample with its small preview, until the large one has arrived. */
function useEnlarged(sample: Sample) {
  const [large, setLarge] = useState<{ id: number; preview?: ImageBitmap; error?: string }>()
  const { id } = sample
  useEffect(() => {
    let shown = true
    enlarge(sample).then(
      (preview) => shown && setLarge({ id, preview }),
      (error: Error) => shown && setLarge({ id, error: error.message }),
    )
    return () => {
      shown = false
    }
  }, [id])
  const own = large?.id === id ? large : undefined
  return { enlarged: { ...sample, preview: own?.preview ?? sample.preview }, error: own?.error }
}

/** Shows the samples of a tour one by one. Of a bad part, it asks where the defect is. */
export function SampleDialog({ teaching }: { teaching: Teaching }) {
  const text = useTexts(texts)
  const { ids, at } = teaching.tour!
  const sample = teaching.samples.find(({ id }) => id === ids[at])!
  const { enlarged, error } = useEnlarged(sample)
  const screened = teaching.screened(sample)
  const isBad = sample.label === 'bad'
  const isUnmarked = isBad && sample.boxes.length === 0
  const guess = isUnmarked && screened?.guess ? inWholePixels(screened.guess, sample) : undefined
  const objects = teaching.objectsOf(sample).map((box) => inWholePixels(box, sample))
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
      onClose={() => teaching.show([])}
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
        style={{ maxWidth: `max(320px, ${(56 * sample.width) / sample.height}vh)` }}
      >
        <Caption sample={sample} screened={screened} />
        {isBad ? (
          <BoxEditor
            sample={enlarged}
            boxes={sample.boxes}
            {...{ guess, objects }}
            labels={{ box: text.box, add: text.addBox }}
            onChange={(boxes) => teaching.change(sample.id, { boxes })}
            onDrawn={focus}
          />
        ) : (
          <Preview sample={enlarged} screened={screened} />
        )}
      </div>
      <ErrorText error={error} />
      <div className="button-row">
        <p className="grow" role="status">
          {text.position(at + 1, ids.length)}
        </p>
        <button className="button-secondary" onClick={() => teaching.show([])}>
          {text.close}
        </button>
        <button className="button-secondary" disabled={at === 0} onClick={teaching.back}>
          {text.back}
        </button>
        {guess && (
          <button className="button-secondary" onClick={() => teaching.next([])}>
            {text.noBox}
          </button>
        )}
        {isSuspect && (
          <button className="button-secondary" onClick={() => teaching.next([guess])}>
            {text.defectIsThere}
          </button>
        )}
        <button
          ref={primary}
          disabled={isSuspect}
          className="button-primary"
          onKeyDown={(event) => event.repeat && event.preventDefault()} // a held key would accept unseen guesses
          onClick={() => teaching.next(guess ? [guess] : sample.boxes)}
        >
          {guess && !isSuspect ? text.acceptGuess : text.next} <kbd aria-hidden="true">Enter</kbd>
        </button>
      </div>
    </Dialog>
  )
}
