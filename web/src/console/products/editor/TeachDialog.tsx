import { useEffect, useState } from 'react'
import { call, longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { Dialog } from '../../../ui/Dialog.tsx'
import type { ModelRef, TeachToolRequest } from '../../../wire.gen.ts'
import { texts as teachTexts } from '../../teach/i18n/index.ts'
import { Outcome } from '../../teach/Outcome.tsx'
import { sampleFromFile, sampleFromFrame } from '../../teach/samples.ts'
import { SettingsFields } from '../../teach/SettingsFields.tsx'
import '../../teach/style.css'
import { Tiles } from '../../teach/Tiles.tsx'
import { useTeaching } from '../../teach/useTeaching.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { toEdited, toForm, type TestImage } from '../try/api.ts'
import { ImageChooser } from '../try/ImageChooser.tsx'
import { useEditing } from './context.ts'
import type { Edit } from './edits.ts'
import { texts } from './i18n/index.ts'
import { cropsOf, factsOf, millisecondsOf, modelOf, textAt } from './recipe.ts'
import { setValue } from './yamlEdit.ts'

/** Lets an edit judge with a version, which was taught from these crops. */
export const withVersion = (edit: Edit, { name, version }: ModelRef, crops?: string) => ({
  models: [...edit.models.filter((label) => !label.startsWith(`${name}@`)), `${name}@${version}`],
  taught: { ...edit.taught, [name]: crops },
})

interface Props {
  tool: string
  shownKey: string
  onClose(): void
}

const named = (image: TestImage) => ({
  ...image,
  name: 'file' in image ? image.file.name : (image.name ?? ''),
})

async function sampleOf(image: TestImage) {
  if ('file' in image) return sampleFromFile(image.file)
  const { result } = await call('GET /v1/results/{id}', { path: { id: image.result } })
  return { ...(await sampleFromFrame(result)), source: result.id } // a copy would lose its view
}

/** Teaches a tool's model from good and bad parts. The line gets it only with the draft. */
export function TeachDialog({ tool, shownKey, onClose }: Props) {
  const { t, operator } = useApp()
  const text = useTexts(texts)
  const teachText = useTexts(teachTexts)
  const { name, edit, recipe, missing, change } = useEditing()
  const model = modelOf(recipe, tool)
  const [isNew] = useState(missing.includes(model))
  const [raisedBudget, setRaisedBudget] = useState(0)

  const teaching = useTeaching(async ({ images, reviewPercent, ...lesson }, dryRun, work) => {
    let { yaml } = edit
    if (reviewPercent) yaml = setValue(yaml, ['review_share'], `${reviewPercent}%`)
    const request = {
      ...factsOf(recipe, shownKey),
      ...lesson,
      edited: toEdited({ ...edit, yaml }),
      tool,
      results: images.filter((image) => typeof image === 'string'),
      dryRun,
      by: operator,
    } satisfies TeachToolRequest
    const files = images.filter((image) => image instanceof File).map((file) => ({ file }))
    const response = await longCall('POST /v1/recipes/teach', {
      body: toForm(request, edit.templates, files),
      ...work,
    })
    const { model: version, report } = response
    if (version && report) {
      const partTime = 1000 / report.partsPerSecond
      if (millisecondsOf(textAt(recipe, ['budget'])) < 2 * partTime) {
        const budget = Math.round(millisecondsOf(report.budget))
        yaml = setValue(yaml, ['budget'], `${budget}ms`)
        setRaisedBudget(budget)
      }
      change((now) => ({ ...withVersion(now, version, cropsOf(edit)[model]), yaml }))
    }
    return { images: response.crops, report }
  })
  useEffect(() => teaching.cancel, [])

  const { request, answer, selected, samples } = teaching
  const crops = teaching.isCurrent && answer?.report ? answer.images : undefined
  const leftOut = crops?.filter(({ learned, defective }) => !learned && !defective) ?? []
  const status = crops
    ? text.taught(crops.filter(({ learned }) => learned).length)
    : teachText.chosen(selected.length, samples.length)
  return (
    <Dialog
      title={text.teachTitle(tool || model)}
      className="teach-tool"
      persistent
      onClose={onClose}
    >
      <Outcome model={model} teaching={teaching} />
      {raisedBudget > 0 && <Note tone="warning">{text.budgetRaised(raisedBudget)}</Note>}
      {leftOut.length > 0 && (
        <>
          <p>{text.leftOut}</p>
          <ul className="left-out">
            {leftOut.map(({ name: crop, image, detail }) => (
              <li key={crop}>
                <b>{crop.replace(/^[^/]*/, () => selected[image].name)}</b>{' '}
                <span className="muted">{detail || text.outlier}</span>
              </li>
            ))}
          </ul>
        </>
      )}
      <div className="teach" inert={request.busy}>
        <p>
          {text.teachIntro} {tool && text.badRegions}
        </p>
        {!isNew && <Note tone="warning">{text.teachAnew}</Note>}
        <div className="teach-settings">
          <SettingsFields
            teaching={teaching}
            share={parseFloat(textAt(recipe, ['review_share'])) || undefined}
          />
        </div>
        {(['good', 'bad'] as const).map((label) => (
          <ImageChooser
            key={label}
            multiple={label}
            label={teachText.imagesOf[label]}
            prompt={teachText.drop[label]}
            recipe={name}
            onChosen={(images) => void teaching.load(images.map(named), sampleOf, label)}
          />
        ))}
        <Tiles teaching={teaching} />
      </div>
      <div className="button-row">
        <div className="grow">
          <ErrorText error={request.error} />
          <p role="status">{request.busy ? text.teaching : status}</p>
        </div>
        <button className={crops ? 'button-primary' : 'button-secondary'} onClick={onClose}>
          {answer?.report ? text.done : t.cancel}
        </button>
        {!crops && (
          <button
            className="button-primary"
            disabled={request.busy || !teaching.hasEnough}
            onClick={teaching.teach}
          >
            {answer?.report ? text.teachAgain : text.teach}
          </button>
        )}
      </div>
    </Dialog>
  )
}
