import { useEffect, useState } from 'react'
import { apiURL, longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { inPageWords } from '../../../problems/pageWords.ts'
import { ProblemText } from '../../../problems/ProblemText.tsx'
import { Dialog } from '../../../ui/Dialog.tsx'
import type { ModelRef, Problem, TeachCollectionRequest } from '../../../wire.gen.ts'
import { AddLabelled } from '../../collection/AddImages.tsx'
import { filters, isForTeaching, isReserved } from '../../collection/images.ts'
import { StripActions } from '../../collection/StripActions.tsx'
import { texts } from '../../teach/i18n/index.ts'
import { Outcome } from '../../teach/Outcome.tsx'
import { SettingsFields } from '../../teach/SettingsFields.tsx'
import '../../teach/style.css'
import { Tiles } from '../../teach/Tiles.tsx'
import { useTeaching } from '../../teach/useTeaching.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { toEdited, toForm } from '../try/api.ts'
import { useEditing } from './context.ts'
import type { Edit } from './edits.ts'
import { withTaughtImageLimits } from './imageLimits.ts'
import { texts as objectTexts } from './objects/i18n/index.ts'
import { LeftOutObjects } from './objects/LeftOutObjects.tsx'
import { toolOf, withMeasuredSizes } from './objects/rules.ts'
import { cropsOf, millisecondsOf, modelOf, shapesOf, textAt } from './recipe.ts'
import { withRuleChanges } from './ruleChanges.ts'
import { setValue } from './yamlEdit.ts'

/** Lets an edit judge with a version, which was taught from these crops. */
export const withVersion = (edit: Edit, { name, version }: ModelRef, crops?: string) => ({
  models: [...edit.models.filter((label) => !label.startsWith(`${name}@`)), `${name}@${version}`],
  taught: { ...edit.taught, [name]: crops },
})

const withShare = (yaml: string, share?: number) =>
  share ? setValue(yaml, ['review_share'], `${Number((100 * share).toPrecision(4))}%`) : yaml

interface Props {
  tool: string
  onClose(): void
}

/** Teaches a tool's model from good and bad parts. The line gets it only with the draft. */
export function TeachDialog(props: Props) {
  const { name, edit, collection } = useEditing()
  const listed = collection.images
    .map(collection.itemOf)
    .filter((item) => item.id && filters.good(item) && isForTeaching(item)).length
  const isNew = edit.base === 0
  const url = apiURL('/v1/collections/{recipe}', {
    path: { recipe: name },
    query: { page_size: 1 },
  })
  const { value, error, reload } = useResource(isNew ? undefined : url, 3600_000)
  useEffect(reload, [listed])
  // The form may resume a job at once, so it must know the collection from the start.
  return (
    (isNew || value || error) && (
      <Form
        {...props}
        collected={value?.summary?.goodTeachingParts ?? listed}
        ignoresColour={value?.summary?.colours[props.tool] === 'ignored'}
      />
    )
  )
}

/** `collected` counts the good parts that the product's collection has for teaching. */
function Form({
  tool,
  ignoresColour,
  onClose,
  collected,
}: Props & { collected: number; ignoresColour: boolean }) {
  const { t, operator } = useApp()
  const text = useTexts(texts)
  const { name, edit, recipe, missing, template, collection, change } = useEditing()
  const objectText = useTexts(objectTexts)
  const model = modelOf(recipe, tool)
  const checksObjects = shapesOf(recipe).some((it) => it.finder && toolOf(recipe, it) === tool)
  const [isNew] = useState(missing.includes(model))
  const [onlyOwn, setOnlyOwn] = useState(false)
  const [raisedBudget, setRaisedBudget] = useState(0)
  const [rejectNotes, setRejectNotes] = useState<Problem[]>([])

  const taughtCrops = cropsOf(edit)[model]
  const teaching = useTeaching({
    ...{ collection, onlyOwn },
    toolModel: model,
    isReleased: edit.base > 0,
    context: [taughtCrops, onlyOwn],
    storedGood: onlyOwn ? 0 : collected,
    async send(params, work) {
      const body = {
        ...params,
        edited: toEdited(edit),
        tool,
        noDraft: true, // The editor saves the draft, together with the engineer's other changes.
        by: operator,
      } satisfies TeachCollectionRequest
      const taught = await longCall('POST /v1/collections/{recipe}/teach', {
        path: { recipe: name },
        body: toForm(body, edit.templates),
        ...work,
      })
      const { model: version, report } = taught
      if (version && report) {
        const isTooShort = millisecondsOf(textAt(recipe, ['budget'])) < 2000 / report.partsPerSecond
        const budget = isTooShort ? Math.round(millisecondsOf(report.budget)) : 0
        if (!isNew) setRejectNotes(taught.rejectNotes)
        if (budget) setRaisedBudget(budget)
        change((now) => {
          const limited = withTaughtImageLimits(now.yaml, taught.yaml)
          const yaml = withShare(
            withRuleChanges(withMeasuredSizes(limited, taught.yaml), isNew ? [] : taught.changes),
            params.reviewShare,
          )
          return {
            ...withVersion(now, version, taughtCrops),
            yaml: budget ? setValue(yaml, ['budget'], `${budget}ms`) : yaml,
          }
        })
      }
      return taught
    },
  })
  // Only the page stops waiting. The node goes on, and the dialog finds the job when it is opened again.
  useEffect(() => teaching.request.cancel, [])

  const unused = collection.images.filter((image) => {
    const item = collection.itemOf(image)
    const wasJustAdded = !('isRecorded' in image)
    // What operators have decided is learned on the tab Images.
    const isOffered = wasJustAdded || (filters.good(item) && item.pinned)
    return isOffered && filters.testing(item) && !isReserved(item)
  })
  const close = () => {
    if (teaching.running) teaching.cancel()
    teaching.close()
    onClose()
  }

  const { request, answer, samples, good, bad } = teaching
  const crops = teaching.isCurrent && answer?.report ? answer.images : undefined
  // The other objects of a bad image are never taught, so nobody needs to look at them.
  const unlearned = (crops ?? []).filter(
    ({ learned, defective, object, guard }) =>
      !learned && (!defective || (object && guard)) && guard !== 'TEACH_OBJECT_UNMARKED',
  )
  const leftOut = unlearned.filter(({ object }) => !object)
  const leftOutObjects = unlearned.filter(({ object }) => object)
  const nameOf = (image: number) => samples.find(({ id }) => id === answer!.items[image])?.name
  const status = crops
    ? text.taught(crops.filter(({ learned }) => learned).length)
    : text.counts(good.length, bad.length)
  return (
    <Dialog
      title={text.teachTitle(tool || model)}
      className="teach-tool"
      persistent
      onClose={onClose}
    >
      <Outcome teaching={teaching} pxPerMm={template.scale} />
      {raisedBudget > 0 && <Note tone="warning">{text.budgetRaised(raisedBudget)}</Note>}
      {rejectNotes.map((problem) => (
        <Note key={problem.text} tone="warning">
          <ProblemText problem={problem} />
        </Note>
      ))}
      {leftOut.length > 0 && (
        <>
          <p>{text.leftOut}</p>
          <ul className="teach-left-out">
            {leftOut.map(({ name: crop, image, detail }) => (
              <li key={crop}>
                <b>{crop.replace(/^[^/]*/, (own) => nameOf(image) ?? own)}</b>{' '}
                <span className="muted">{inPageWords(detail) || text.warning.outlier}</span>
              </li>
            ))}
          </ul>
        </>
      )}
      {leftOutObjects.length > 0 && (
        <LeftOutObjects objects={leftOutObjects} items={answer!.items} nameOf={nameOf} />
      )}
      <div className="teach" inert={request.busy}>
        {checksObjects ? (
          <p>{objectText.teachIntro}</p>
        ) : (
          <p>
            {text.teachIntro} {tool && text.badRegions}
          </p>
        )}
        <AddLabelled
          recipe={name}
          onChosen={(images, label) => collection.add(images, { label, use: 'IMAGE_USE_TEACHING' })}
        />
        {teaching.own.length > 0 && teaching.earlier.length > 0 && (
          <label className="check">
            <input type="checkbox" checked={onlyOwn} onChange={() => setOnlyOwn(!onlyOwn)} />
            {text.onlyNew}
          </label>
        )}
        {unused.length > 0 && (
          <div className="button-row">
            <StripActions
              collection={collection}
              images={unused}
              only={['teaching']}
              describe={text.unusedImages}
            />
          </div>
        )}
        {!isNew && <Note tone="warning">{text.teachAnew}</Note>}
        <div className="teach-settings">
          <SettingsFields
            teaching={teaching}
            ignoresColour={ignoresColour}
            share={parseFloat(textAt(recipe, ['review_share'])) || undefined}
          />
        </div>
        <Tiles teaching={teaching} countsObjects={checksObjects} />
      </div>
      <div className="button-row">
        <div className="grow">
          <ErrorText error={request.error} />
          <p role="status">{request.busy ? text.working : status}</p>
        </div>
        {crops ? (
          <button className="button-primary" disabled={request.busy} onClick={close}>
            {text.done}
          </button>
        ) : (
          <button className="button-secondary" onClick={close}>
            {t.cancel}
          </button>
        )}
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
