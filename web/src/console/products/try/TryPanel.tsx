import { useEffect, useMemo, useState, type DragEvent } from 'react'
import { useApp } from '../../../app/context.ts'
import type { TryImageResponse } from '../../../wire.gen.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { tryImage, type FrameFacts, type Subject, type TestImage } from './api.ts'
import { droppedFiles, pathOf } from './files.ts'
import { Filmstrip, useFilmstrip } from './Filmstrip.tsx'
import { texts } from './i18n/index.ts'
import { ImageChooser } from './ImageChooser.tsx'
import { TryResult } from './TryResult.tsx'
import { useAnswer } from './useAnswer.ts'

const isImage = ({ name, type }: File) => /(^image\/|\.)(jpe?g|png)$/i.test(type || name)

/** Test images, and their results. They are tried again whenever the subject is another object. */
export function useTrial(subject?: Subject, facts?: FrameFacts, delay = 0) {
  const [image, setImage] = useState<TestImage>()
  const [chosen, setChosen] = useState({ files: [] as File[], leftOut: 0 })
  const judge = useMemo(
    () =>
      subject && ((one: TestImage, signal: AbortSignal) => tryImage(subject, one, signal, facts)),
    [subject, facts?.view, facts?.reference],
  )
  const ask = useMemo(
    () =>
      judge &&
      image &&
      (async (signal: AbortSignal) => ({ image, response: await judge(image, signal) })),
    [judge, image],
  )
  const { value, ...answer } = useAnswer(ask, delay)
  return {
    ...answer,
    image,
    setImage,
    strip: useFilmstrip(chosen.files, judge, delay),
    leftOut: chosen.leftOut,
    choose(images: TestImage[]) {
      const all = images.flatMap((it) => ('file' in it ? it.file : []))
      const files = all.length > 1 ? all.filter(isImage) : all
      setChosen({ files, leftOut: all.length - files.length })
      setImage(all.length > 1 ? files[0] && { file: files[0] } : images[0])
    },
    response: value?.image === image ? value?.response : undefined,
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
  const name = image && ('file' in image ? pathOf(image.file) : image.name)
  return (
    // The whole panel takes a file: beside the drop zone, the browser would open it in place of the page.
    <div
      className="try-panel"
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => dropOn(trial, event)}
    >
      {trial.strip.files.length > 1 && (
        <Filmstrip
          strip={trial.strip}
          shown={image && 'file' in image ? image.file : undefined}
          onShow={(file) => trial.setImage({ file })}
        />
      )}
      {trial.leftOut > 0 && <Note tone="warning">{text.leftOut(trial.leftOut)}</Note>}
      {image && <TryResult image={image} response={response} stale={pending} />}
      {pending && !response && <p role="status">{text.judging}</p>}
      <ErrorText error={error} />
      {error && (
        <button className="button-secondary" onClick={trial.retry}>
          {t.tryAgain}
        </button>
      )}
      <ImageChooser
        label={text.testImage}
        prompt={name ? text.dropAnother(name) : text.drop}
        recipe={recipe}
        folders
        onChosen={trial.choose}
      />
    </div>
  )
}

interface Props {
  recipe: string
  /** Is tried at once, and again when it is another object. */
  image?: TestImage
  onResult?(response: TryImageResponse): void
}

/** Tries images with a recipe's active revision. */
export function TryPanel({ recipe, image, onResult }: Props) {
  const trial = useTrial(useMemo(() => ({ recipe }), [recipe]))
  const [given, setGiven] = useState<TestImage>()
  if (image && image !== given) {
    setGiven(image)
    trial.setImage(image)
  }
  useEffect(() => {
    if (trial.response) onResult?.(trial.response)
  }, [trial.response])
  return <TrialView recipe={recipe} trial={trial} />
}
