import { useEffect, useMemo, useRef, useState } from 'react'
import { useApp } from '../../../app/context.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import {
  filesIn,
  tryImage,
  type FrameFacts,
  type StripImage,
  type Subject,
  type TestImage,
} from './api.ts'
import { selectImages, type Skipped } from './files.ts'
import { Filmstrip, useFilmstrip, type Judge } from './Filmstrip.tsx'
import { texts } from './i18n/index.ts'
import { dropTarget } from './ImageChooser.tsx'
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
  /** Returns those of the chosen files and frames that are images. */
  add(chosen: TestImage[]): Promise<TestImage[]>
}

/** Test images, and their results. They are tried again whenever the subject is another object. Without a store, only this page keeps them. */
export function useTrial(subject?: Subject, facts?: FrameFacts, delay = 0, store?: ImageStore) {
  const [shown, setImage] = useState<StripImage>()
  const [own, setOwn] = useState<TestImage[]>([])
  const images = store?.images ?? own
  const image = store ? images.find((it) => it === shown) : shown
  const [skipped, setSkipped] = useState<Skipped>({})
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
    choose(chosen: TestImage[]) {
      if (store) return void store.add(chosen).then(([first]) => setImage(first))
      const selection = selectImages(filesIn(chosen))
      const added = chosen.filter((it) => !('file' in it) || selection.images.includes(it.file))
      setSkipped(selection.skipped)
      setOwn((old) => [...old, ...added])
      setImage(added[0])
    },
    clear() {
      setOwn([])
      setSkipped({})
      setImage(undefined)
    },
  }
}

export type Trial = ReturnType<typeof useTrial>

/** Takes a test image, and shows its result. */
export function TrialView({ trial }: { trial: Trial }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { image, response, pending, error } = trial
  return (
    // The whole panel takes a file: beside the drop zone, the browser would open it in place of the page.
    <div className="try-panel" {...dropTarget(trial.choose)}>
      {image && <TryResult image={image} response={response} stale={pending} />}
      {pending && !response && <p role="status">{text.judging}</p>}
      <ErrorText error={error} />
      {error && (
        <button className="button-secondary" onClick={trial.retry}>
          {t.tryAgain}
        </button>
      )}
      <Filmstrip samples={trial} />
    </div>
  )
}
