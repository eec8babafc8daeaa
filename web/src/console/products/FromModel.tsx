// Makes a product of an uploaded model.
import { useEffect, useMemo, useState } from 'react'
import { apiURL, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { modelTitle } from '../../i18n/index.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Model } from '../../wire.gen.ts'
import { addImages } from '../collection/additions.ts'
import { Card, ErrorText, Field, Loaded, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { withBelt } from './editor/firstEdit.ts'
import { askFirstRecipe } from './editor/firstRecipe.ts'
import { keyOf } from './editor/recipe.ts'
import { isMargin, MarginField, MarginPreview } from './editor/UnseenMargin.tsx'
import { texts } from './i18n/index.ts'
import { parse, valueAt } from './editor/yamlEdit.ts'
import { toForm } from './try/api.ts'
import type { Judged } from './try/Filmstrip.tsx'
import { ImageChooser } from './try/ImageChooser.tsx'
import { toTemplateFile } from './try/formats.ts'
import { useAnswer } from './try/useAnswer.ts'
import { TrialView, useTrial } from './try/TryPanel.tsx'

const maxGoldenImages = 16
const maxGoldenBytes = 8 << 20
/** A first guess, which the form shows. */
const goodClass = /^(good|ok|pass|normal|background)$/i
/** A budget leaves room for a busy node. Milliseconds. */
const budgetFor = (judged: Judged[]) =>
  100 * Math.ceil(Math.max(500, ...judged.map(({ took }) => 4 * took)) / 100)

/** Good and bad samples in turn, as many as a golden set takes. */
function goldenSamples(judged: Judged[]): File[] {
  const usable = judged
    .flatMap(({ image, verdict }) => ('file' in image ? [{ ...image, verdict }] : []))
    .filter(({ file, verdict }) => verdict !== 'UNDETERMINED' && file.size <= maxGoldenBytes)
  const good = usable.filter(({ verdict }) => verdict === 'PASS')
  const bad = usable.filter(({ verdict }) => verdict !== 'PASS')
  const inTurn = usable.flatMap((_, i) => [bad[i], good[i]]).filter(Boolean)
  return inTurn.slice(0, maxGoldenImages).map(({ file }) => file)
}

interface Props {
  /** NAME@VERSION. */
  label: string
  /** What the product is called, until the engineer types another name. */
  proposedName: string
  /** An image of a good part. */
  first?: File
  /** The recipe's section "belt", if the product's images are the windows of a belt. */
  belt?: string
  /** The names of the products that exist. */
  taken: string[]
  onCreated(name: string): void
}

export function FromModel(props: Props) {
  const [name, version] = props.label.split('@')
  const details = useResource(
    apiURL('/v1/models/{name}/versions/{version}', { path: { name, version } }),
    60_000,
  )
  return (
    <Loaded from={details}>
      {({ model, manifest }) => <Form {...props} model={model!} manifest={parse(manifest)} />}
    </Loaded>
  )
}

function Form({
  label,
  proposedName,
  first: goodImage,
  belt,
  taken,
  model,
  manifest,
  onCreated,
}: Props & { model: Model; manifest: unknown }) {
  const { t, operator: by } = useApp()
  const text = useTexts(texts).fromModel
  const request = useRequest()
  const [name, setName] = useState(proposedName)
  const [threshold, setThreshold] = useState('0.5')
  const [good, setGood] = useState(model.labels.filter((it) => goodClass.test(it)))
  const [margin, setMargin] = useState('')
  const [step, setStep] = useState(0)
  const needsReference = /"(reference|difference)"/.test(
    JSON.stringify(valueAt(manifest, ['inputs'])),
  )
  const [chosenReference, setReference] = useState(needsReference ? goodImage : undefined)
  const { value: reference, error: referenceError } = useAnswer(
    useMemo(
      () => chosenReference && (() => toTemplateFile(keyOf(chosenReference), chosenReference)),
      [chosenReference],
    ),
  )
  const templates = reference ? [{ name: reference.name, file: reference }] : []

  const choicesFor = (judged: Judged[]) => ({
    card: 'model',
    model: label,
    template: Boolean(reference),
    classes: good.map((it) => ({ name: it, pass: true })),
    threshold: Number(threshold),
    unseenMarginPx: isMargin(margin) ? Number(margin) : undefined,
    cycleTime: `${budgetFor(judged) / 1000}s`,
  })
  // Without images, the recipe has no image limits, so the model judges every sample.
  const askSubject = async (signal: AbortSignal) => {
    const { yaml } = await askFirstRecipe(model.ref.name, choicesFor([]), [], signal)
    return { yaml, templates, models: [label] }
  }
  const subject = useAnswer(
    useMemo(
      () => (needsReference && !reference ? undefined : askSubject),
      [threshold, good, reference, margin],
    ),
  )
  const trial = useTrial(subject.value, { reference: subject.value?.templates.map(keyOf)[0] }, 300)
  useEffect(() => {
    if (goodImage && !needsReference && !trial.image) trial.choose([{ file: goodImage }])
  }, [])
  const { judged } = trial.strip
  const pending = trial.strip.pending || subject.pending
  const golden = goldenSamples(judged)

  const create = () =>
    request.run(async (work) => {
      const { signal } = work
      setStep(0)
      const images = golden.map((file) => ({ file }))
      const added = await longCall('POST /v1/models/golden', {
        body: toForm({ name: model.ref.name, version: model.ref.version, by }, templates, images),
        ...work,
      })
      setStep(1)
      const readable = judged.filter(({ verdict }) => verdict !== 'UNDETERMINED')
      const samples = [
        reference ?? goodImage ?? [],
        readable.flatMap(({ image }) => ('file' in image ? image.file : [])),
      ].flat()
      const { yaml } = await askFirstRecipe(name, choicesFor(judged), samples, signal)
      const change = {
        recipes: [{ yaml: withBelt(yaml, belt) }],
        models: [`${model.ref.name}@${added.model!.version}`],
        by,
        reason: text.reason(modelTitle(label, t)),
      }
      const { draft } = await longCall('POST /v1/drafts', {
        body: toForm(change, templates),
        signal,
      })
      await longCall('POST /v1/drafts/{id}/release', {
        path: { id: draft.id },
        body: { by, reason: change.reason },
        signal,
      })
      void addImages(
        name,
        trial.strip.images.filter((it) => 'file' in it),
        { reference: templates.map(keyOf)[0] },
      )
      onCreated(name)
    })
  const isTaken = taken.includes(name)
  const passed = judged.filter(({ verdict }) => verdict === 'PASS').length
  const called = judged.filter(({ verdict }) => verdict === 'FAIL' || verdict === 'REVIEW').length

  return (
    <div className="columns">
      <div className="side">
        <Card title={text.model(modelTitle(label, t))}>
          <fieldset disabled={request.busy}>
            <Field label={text.name} hint={isTaken ? text.taken : undefined}>
              <input
                value={name}
                aria-invalid={isTaken}
                onChange={(e) => setName(e.target.value.trim())}
              />
            </Field>
            <Field label={text.threshold}>
              <input
                type="number"
                min={0.05}
                max={1}
                step={0.05}
                value={threshold}
                onChange={(e) => setThreshold(e.target.value)}
              />
            </Field>
            {needsReference && (
              <ImageChooser
                single
                name={text.reference}
                prompt={reference ? text.referenceIs(keyOf(templates[0])) : text.dropReference}
                onChosen={([first]) => 'file' in first && setReference(first.file)}
              />
            )}
            {reference && (
              <>
                <MarginField value={margin} onChange={setMargin} />
                <MarginPreview template={reference} px={Number(margin)} />
              </>
            )}
            <div className="defect-classes" role="group" aria-label={text.classes}>
              <p>{text.classes}</p>
              {model.labels.map((it) => (
                <label key={it} className="check">
                  <input
                    type="checkbox"
                    checked={!good.includes(it)}
                    onChange={({ target }) =>
                      setGood(target.checked ? good.filter((other) => other !== it) : [...good, it])
                    }
                  />
                  {it}
                </label>
              ))}
            </div>
          </fieldset>
          <p className="muted">
            {golden.length > 0 ? text.golden(golden.length) : text.needsSamples}
          </p>
          {!pending && golden.length > 0 && passed * called === 0 && (
            <Note tone="warning">{text.oneSided}</Note>
          )}
          <ErrorText error={request.error || referenceError || subject.error} />
          {request.busy ? (
            <UploadSteps
              uploaded={request.uploaded}
              steps={[text.record, text.release]}
              at={step}
              onCancel={request.cancel}
            />
          ) : (
            <button
              className="button-primary"
              disabled={
                !name ||
                isTaken ||
                pending ||
                (needsReference && !isMargin(margin)) ||
                Boolean(subject.error) ||
                golden.length === 0
              }
              onClick={create}
            >
              {text.create}
            </button>
          )}
        </Card>
      </div>
      <div className="main" inert={request.busy}>
        <Card title={text.samples}>
          <TrialView trial={trial} />
        </Card>
      </div>
    </div>
  )
}
