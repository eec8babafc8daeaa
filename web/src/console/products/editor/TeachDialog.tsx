import { useEffect, useRef, useState } from 'react'
import { apiURL, call, longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { inPageWords } from '../../../problems/pageWords.ts'
import { ProblemText } from '../../../problems/ProblemText.tsx'
import { Dialog } from '../../../ui/Dialog.tsx'
import { useRequest } from '../../../ui/hooks.ts'
import type { ModelRef, Problem, TeachCollectionRequest } from '../../../wire.gen.ts'
import { filters, isForTeaching } from '../../collection/images.ts'
import { StripActions } from '../../collection/StripActions.tsx'
import { texts } from '../../teach/i18n/index.ts'
import { Outcome } from '../../teach/Outcome.tsx'
import { sampleFromFile, sampleFromFrame } from '../../teach/samples.ts'
import { SettingsFields } from '../../teach/SettingsFields.tsx'
import '../../teach/style.css'
import { Tiles } from '../../teach/Tiles.tsx'
import { useTeaching } from '../../teach/useTeaching.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { toEdited, toForm, type TestImage } from '../try/api.ts'
import { useLabelledFiles } from '../try/folders.tsx'
import { ImageChooser } from '../try/ImageChooser.tsx'
import { useEditing } from './context.ts'
import type { Edit } from './edits.ts'
import { texts as objectTexts } from './objects/i18n/index.ts'
import { LeftOutObjects } from './objects/LeftOutObjects.tsx'
import { toolOf, withMeasuredSizes } from './objects/rules.ts'
import { cropsOf, factsOf, millisecondsOf, modelOf, shapesOf, textAt } from './recipe.ts'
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
  shownKey,
  ignoresColour,
  onClose,
  ...props
}: Props & { collected: number; ignoresColour: boolean }) {
  const { t, operator } = useApp()
  const text = useTexts(texts)
  const { name, edit, recipe, missing, template, collection, change } = useEditing()
  const objectText = useTexts(objectTexts)
  const model = modelOf(recipe, tool)
  const checksObjects = shapesOf(recipe).some((it) => it.finder && toolOf(recipe, it) === tool)
  const [isNew] = useState(missing.includes(model))
  const [wantsCollection, setFromCollection] = useState(true)
  // The form's own images join the collection when it teaches, and must not count from then on.
  const [collectedBefore, setCollectedBefore] = useState<number>()
  const collected = collectedBefore ?? props.collected
  const fromCollection = wantsCollection && collected > 0
  const closing = useRequest()
  const [raisedBudget, setRaisedBudget] = useState(0)
  const [rejectNotes, setRejectNotes] = useState<Problem[]>([])

  const taughtCrops = cropsOf(edit)[model]
  const { labelFiles, remarks } = useLabelledFiles()
  const teaching = useTeaching({
    product: name,
    toolModel: model,
    context: [taughtCrops, wantsCollection],
    storedGood: fromCollection ? collected : 0,
    facts: factsOf(recipe, shownKey),
    async send(params, work) {
      setCollectedBefore(collected)
      const body = {
        ...params,
        items: fromCollection ? [] : params.items,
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
          const yaml = withShare(
            withRuleChanges(withMeasuredSizes(now.yaml, taught.yaml), isNew ? [] : taught.changes),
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

  // A product that is not saved yet has its images only in the browser, so they become samples.
  const unsaved = collection.images.filter((image): image is TestImage => {
    const item = collection.itemOf(image)
    return !item.id && isForTeaching(item)
  })
  const loaded = useRef(new Set<TestImage>())
  useEffect(() => {
    for (const label of ['good', 'bad'] as const) {
      const images = unsaved.filter(
        (it) => filters[label](collection.itemOf(it)) && !loaded.current.has(it),
      )
      for (const image of images) loaded.current.add(image)
      if (images.length > 0) void teaching.load(images.map(named), sampleOf, label)
    }
  }, [unsaved.length])
  const unused = collection.images.filter((image) => {
    const item = collection.itemOf(image)
    const hasUse = isForTeaching(item) || item.use === 'IMAGE_USE_TESTING'
    // What operators have decided is learned on the tab Images.
    return filters.good(item) && !hasUse && (item.pinned || !item.id)
  })

  const onMarked = () => {
    collection.reload()
    setCollectedBefore(undefined)
    teaching.outdate()
  }
  const closeAfter = (step: () => Promise<void>) => () =>
    closing.run(() => step().then(collection.reload).then(onClose))

  const { request, answer, selected, samples } = teaching
  const crops = teaching.isCurrent && answer?.report ? answer.images : undefined
  // The other objects of a bad image are never taught, so nobody needs to look at them.
  const unlearned = (crops ?? []).filter(
    ({ learned, defective, object, guard }) =>
      !learned && (!defective || (object && guard)) && guard !== 'TEACH_OBJECT_UNMARKED',
  )
  const leftOut = unlearned.filter(({ object }) => !object)
  const leftOutObjects = unlearned.filter(({ object }) => object)
  const nameOf = (image: number) => samples.find(({ id }) => id === answer!.ids[image])?.name
  const status = crops
    ? text.taught(crops.filter(({ learned }) => learned).length)
    : text.chosen(selected.length, samples.length)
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
        {collected > 0 && (
          <label className="check">
            <input
              type="checkbox"
              checked={fromCollection}
              onChange={() => setFromCollection(!fromCollection)}
            />
            {text.fromCollection(collected)}
          </label>
        )}
        {unused.length > 0 && (
          <div className="button-row">
            <StripActions
              collection={{ ...collection, reload: onMarked }}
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
        {(['good', 'bad'] as const).map((label) => (
          <ImageChooser
            key={label}
            multiple={label}
            label={text.imagesOf[label]}
            prompt={text.drop[label]}
            recipe={name}
            onChosen={(images) => void teaching.load(images.map(named), sampleOf, label)}
            onFiles={(files) => void teaching.loadLabelled(labelFiles(files, label))}
          />
        ))}
        {remarks}
        <Tiles teaching={teaching} countsObjects={checksObjects} />
      </div>
      <div className="button-row">
        <div className="grow">
          <ErrorText error={request.error || closing.error} />
          <p role="status">{request.busy ? text.working : status}</p>
        </div>
        {crops ? (
          <button
            className="button-primary"
            disabled={request.busy || closing.busy}
            onClick={closeAfter(teaching.finish)}
          >
            {text.done}
          </button>
        ) : (
          <button className="button-secondary" onClick={closeAfter(teaching.discard)}>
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
