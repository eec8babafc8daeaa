import { useEffect, useMemo, useState } from 'react'
import { useApp } from '../../../app/context.ts'
import type { TryImageResponse } from '../../../wire.gen.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { tryImage, type FrameFacts, type Subject, type TestImage } from './api.ts'
import { texts } from './i18n/index.ts'
import { ImageChooser } from './ImageChooser.tsx'
import { TryResult } from './TryResult.tsx'
import { useAnswer } from './useAnswer.ts'

/** A test image, and its result. It is tried again whenever the subject is another object. */
export function useTrial(subject?: Subject, facts?: FrameFacts, delay = 0) {
  const [image, setImage] = useState<TestImage>()
  const ask = useMemo(() => {
    if (!subject || !image) return
    return async (signal: AbortSignal) => ({
      image,
      response: await tryImage(subject, image, signal, facts),
    })
  }, [subject, image, facts?.view, facts?.reference])
  const { value, ...answer } = useAnswer(ask, delay)
  return {
    ...answer,
    image,
    setImage,
    response: value?.image === image ? value?.response : undefined,
  }
}

export type Trial = ReturnType<typeof useTrial>

/** Takes a test image, and shows its result. */
export function TrialView({ recipe, trial }: { recipe: string; trial: Trial }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { image, response, pending, error } = trial
  const name = image && ('file' in image ? image.file.name : image.name)
  return (
    // The whole panel takes a file: beside the drop zone, the browser would open it in place of the page.
    <div
      className="try-panel"
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => {
        const [file] = event.dataTransfer.files
        if (file && !event.defaultPrevented) trial.setImage({ file })
        event.preventDefault()
      }}
    >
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
        onChosen={([first]) => trial.setImage(first)}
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
