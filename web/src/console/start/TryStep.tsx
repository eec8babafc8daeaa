import { useMemo, useRef, useState, type FormEvent } from 'react'
import { hasFullImage } from '../../api/images.ts'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Judgement, Recipe } from '../../wire.gen.ts'
import { TrialView, useTrial } from '../products/try/TryPanel.tsx'
import { fetchRenderedPart, listFrames, type StationKey } from '../teach/api.ts'
import { frameAsFile } from '../teach/samples.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { proposeThreshold, rejectThreshold, type StepProps } from './progress.ts'

/** The sample was taught from lower numbers. */
const firstUnseenPart = 100
/** A release replays the confirmed defects, and waits until the revision is active. Milliseconds. */
const releaseTimeout = 300_000

/** Judges single images, and sets the score from which a part is rejected. */
export function TryStep({ progress, onChanged }: StepProps) {
  const text = useTexts(texts)
  const { recipe, station, isSample } = progress
  const name = recipe?.ref.name
  // A new revision judges the image again.
  const subject = useMemo(() => (name ? { recipe: name } : undefined), [name, recipe?.ref.digest])
  const trial = useTrial(subject)
  const request = useRequest()
  const nextPart = useRef(firstUnseenPart)
  if (!recipe) return <Note tone="neutral">{text.teachFirst}</Note>

  const button = (label: string, load: () => Promise<File>) => (
    <button
      className="button-secondary"
      disabled={request.busy}
      onClick={() => request.run(async () => trial.setImage({ file: await load() }))}
    >
      {label}
    </button>
  )
  const latestFrame = async ({ line, station }: StationKey) => {
    const frames = await listFrames({ line, station, full_size: true, page_size: 10 })
    const frame = frames.find(hasFullImage)
    if (!frame) throw new Error(text.noFrame)
    return frameAsFile(frame)
  }
  const sources = (
    <>
      {isSample && button(text.tryGood, () => fetchRenderedPart('good', nextPart.current++))}
      {isSample && button(text.tryBad, () => fetchRenderedPart('bad', nextPart.current++))}
      {station && button(text.tryFrame, () => latestFrame(station))}
    </>
  )
  const judgement = trial.pending ? undefined : trial.response?.judgement
  return (
    <div className="start-try">
      <Card title={text.tryProduct(recipe.ref.name)} actions={sources}>
        {!trial.image && <p className="muted">{text.tryHint}</p>}
        <ErrorText error={request.error} />
        <TrialView recipe={recipe.ref.name} trial={trial} />
      </Card>
      <Card title={text.threshold}>
        <RejectThreshold recipe={recipe} judgement={judgement} onChanged={onChanged} />
        <a
          className={progress.done.try ? 'button-primary' : 'button-secondary'}
          href={progress.link('live')}
        >
          {progress.done.try ? text.next : text.skip}
        </a>
      </Card>
    </div>
  )
}

interface ThresholdProps {
  recipe: Recipe
  /** Of the image that was tried last. */
  judgement?: Judgement
  onChanged(): void
}

function RejectThreshold({ recipe, judgement, onChanged }: ThresholdProps) {
  const text = useTexts(texts)
  const rule = recipe.classes['*']
  if (!rule) return <p>{text.thresholdsElsewhere}</p>

  const threshold = rejectThreshold(recipe)
  const score = Math.max(0, ...(judgement?.defects.map((defect) => defect.score) ?? []))
  const isCalled = judgement?.verdict === 'VERDICT_REVIEW' && score >= rule.reviewAt
  return (
    <>
      <p role="status">
        {threshold === undefined
          ? text.noThreshold(rule.reviewAt.toFixed(2))
          : text.hasThreshold(rule.reviewAt.toFixed(2), threshold.toFixed(2))}
      </p>
      {isCalled ? (
        <ThresholdForm key={score} {...{ recipe, score, onChanged }} />
      ) : (
        <p className="muted">{threshold === undefined ? text.tryBadPart : text.thresholdCaution}</p>
      )}
    </>
  )
}

function ThresholdForm({
  recipe,
  score,
  onChanged,
}: Omit<ThresholdProps, 'judgement'> & { score: number }) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const request = useRequest()
  const { reviewAt } = recipe.classes['*']
  const [threshold, setThreshold] = useState(proposeThreshold(reviewAt, score).toFixed(2))

  const submit = (event: FormEvent) => {
    event.preventDefault()
    const body = {
      digest: recipe.ref.digest,
      modelDigest: recipe.model.digest,
      class: '*',
      thresholds: { reviewAt, rejectAt: Number(threshold) },
      by: operator,
      reason: `a bad part scored ${score.toFixed(2)} in the guide`,
    }
    request.run(async () => {
      const path = { recipe: recipe.ref.name }
      await call('POST /v1/recipes/{recipe}/thresholds', { path, body, timeout: releaseTimeout })
      onChanged()
    })
  }
  return (
    <form className="callout warning" onSubmit={submit}>
      <b>{text.isItBad(score.toFixed(2))}</b>
      <Field label={text.rejectAt}>
        <input
          type="number"
          required
          min={reviewAt}
          max={1}
          step={0.01}
          value={threshold}
          onChange={(event) => setThreshold(event.target.value)}
        />
      </Field>
      <ErrorText error={request.error} />
      <button className="button-primary" disabled={request.busy}>
        {text.release}
      </button>
    </form>
  )
}
