import { useEffect, useMemo, useRef, useState, type DragEvent } from 'react'
import { useApp } from '../../../app/context.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { tryImage, type FrameFacts, type StripImage, type Subject, type TestImage } from './api.ts'
import { droppedFiles } from './files.ts'
import { Filmstrip, useFilmstrip, type Judge } from './Filmstrip.tsx'
import { texts } from './i18n/index.ts'
import { useImageSelection } from './SkippedFiles.tsx'
import { TryResult } from './TryResult.tsx'
import { useAnswer } from './useAnswer.ts'

/** The result of one image, with its drawings. */
export function useResponse(judge?: Judge, image?: StripImage, delay = 0) {
  const ask = async (signal: AbortSignal) => ({
    image,
    response: await judge!(image!, signal, true),
  })
  const lastJudge = useRef(judge)
  // Only an edit waits for the typing to end. Another image is judged at once.
  const wait = judge === lastJudge.current ? 0 : delay
  useEffect(() => void (lastJudge.current = judge))
  const { value, ...answer } = useAnswer(
    useMemo(() => judge && image && ask, [judge, image]),
    wait,
  )
  return { ...answer, response: value?.image === image ? value?.response : undefined }
}

/** Keeps the images of a filmstrip. */
export interface ImageStore {
  /** It must be the same array while it has the same images. */
  images: StripImage[]
  /** How many of the images are judged before somebody asks for the rest. By default, all are. */
  judgedAtOnce?: number
  add(images: TestImage[]): void
}

/** Test images, and their results. They are tried again whenever the subject is another object. Without a store, only this page keeps them. */
export function useTrial(subject?: Subject, facts?: FrameFacts, delay = 0, store?: ImageStore) {
  const [shown, setImage] = useState<StripImage>()
  const [own, setOwn] = useState<TestImage[]>([])
  const images = store?.images ?? own
  const image = store ? images.find((it) => it === shown) : shown
  const { select, skipped } = useImageSelection()
  const factsText = JSON.stringify(facts)
  const judge = useMemo<Judge | undefined>(
    () =>
      subject && ((one, signal, sketch) => tryImage(subject, one, signal, { ...facts, sketch })),
    [subject, factsText],
  )
  return {
    ...useResponse(judge, image, delay),
    judge,
    image,
    setImage,
    strip: useFilmstrip(images, judge, delay, store?.judgedAtOnce),
    skipped,
    /** Adds images to the filmstrip, and shows the first of them. */
    choose(all: TestImage[]) {
      const selected = new Set(select(all.flatMap((it) => ('file' in it ? [it.file] : []))))
      const added = all.filter((it) => !('file' in it) || selected.has(it.file))
      if (store) store.add(added)
      else setOwn((old) => [...old, ...added])
      setImage(added[0])
    },
    clear() {
      setOwn([])
      select([])
      setImage(undefined)
    },
  }
}

export type Trial = ReturnType<typeof useTrial>

/** Tries the files and folders that are dropped beside a drop zone. */
export function dropOn(trial: Trial, event: DragEvent): void {
  if (event.defaultPrevented || event.dataTransfer.files.length === 0) return
  event.preventDefault()
  void droppedFiles(event.dataTransfer).then((files) =>
    trial.choose(files.map((file) => ({ file }))),
  )
}

/** Takes a test image, and shows its result. */
export function TrialView({ recipe, trial }: { recipe?: string; trial: Trial }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { image, response, pending, error } = trial
  return (
    // The whole panel takes a file: beside the drop zone, the browser would open it in place of the page.
    <div
      className="try-panel"
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => dropOn(trial, event)}
    >
      {image && <TryResult image={image} response={response} stale={pending} />}
      {pending && !response && <p role="status">{text.judging}</p>}
      <ErrorText error={error} />
      {error && (
        <button className="button-secondary" onClick={trial.retry}>
          {t.tryAgain}
        </button>
      )}
      <Filmstrip samples={trial} recipe={recipe} />
    </div>
  )
}
