// A product's tab "Images": the one place in which an engineer teaches, tests and sets the threshold.
import { useEffect, useState } from 'react'
import { useApp } from '../../app/context.ts'
import type { Params } from '../../app/route.ts'
import type { CollectionSummary, ListProductsResponse } from '../../wire.gen.ts'
import { LineRates } from '../products/rates/LineRates.tsx'
import { ThresholdsView } from '../thresholds/ThresholdsView.tsx'
import { Anchor } from '../ui/Anchor.tsx'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useLastKnown } from '../ui/useLastKnown.ts'
import type { Resource } from '../ui/useResource.ts'
import { isOpen, linkTo, type RecipeHistory, type Tab, type TabProps } from '../versions/api.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { AddImages } from './AddImages.tsx'
import { AllImages } from './AllImages.tsx'
import { CollectButton, Collected, NotPassed } from './Collect.tsx'
import { SetContext, type ShownSet } from './context.ts'
import { ImageDialog, type Tour } from './ImageDialog.tsx'
import './style.css'
import { TeachAgain } from './TeachAgain.tsx'
import { TestProgress, TestResult } from './TestResult.tsx'
import { useCollection } from './useCollection.ts'
import { WiderLimits } from './WiderLimits.tsx'

const testableDrafts = ({ drafts }: RecipeHistory) =>
  drafts.filter((it) => isOpen(it) && !it.recipes.some(({ stale }) => stale))

/** The draft to test. One that was saved a moment ago is not listed yet, and is tested all the same. */
function draftOf(recipe: RecipeHistory, wanted?: string): string | undefined {
  const testable = testableDrafts(recipe)
  const listed = recipe.drafts.find(({ id }) => id === wanted)
  if (wanted && (!listed || testable.includes(listed))) return wanted
  return recipe.active ? undefined : testable.at(0)?.id
}

/** Changes when the chart has other scores to show. */
const evidenceOf = ({ model, pending, counts }: CollectionSummary) =>
  JSON.stringify([model?.digest, pending > 0 || counts])

/** A taught model must learn the refused images before wider limits let them in, so it gets the offer in its draft. */
const offersLimits = ({ refusedGood, pending, taughtTools }: CollectionSummary, draft?: string) =>
  refusedGood > 0 && pending === 0 && (Boolean(draft) || taughtTools.length === 0)

function VersionChoice({
  recipe,
  draft,
  onChosen,
}: {
  recipe: RecipeHistory
  draft?: string
  onChosen(draft: string): void
}) {
  const text = useTexts(texts)
  const drafts = testableDrafts(recipe)
  if (drafts.length === 0) return <span className="grow" />
  return (
    <div className="button-row grow">
      <div className="field">
        <select
          aria-label={text.tested}
          value={draft ?? ''}
          onChange={({ target }) => onChosen(target.value)}
        >
          {recipe.active && <option value="">{text.activeVersion}</option>}
          {drafts.map(({ id, number }) => (
            <option key={id} value={id}>
              {text.draft(number)}
            </option>
          ))}
        </select>
      </div>
      {draft && (
        <a className="versions-link" href={linkTo(recipe.name, 'revisions', { draft })}>
          {text.reviewDraft}
        </a>
      )}
    </div>
  )
}

/** On a line that only ejects, operators confirm few defects or none, so the gate depends on the engineer. */
function NeedsBadImages({ summary: { pending, counts } }: { summary: CollectionSummary }) {
  const text = useTexts(texts)
  if (pending > 0 || counts.some(({ bad }) => bad > 0)) return null
  return <Note tone="warning">{text.needsBadImages}</Note>
}

interface Props extends TabProps {
  tab: Tab
  /** The plant's taught models. Only an engineer for all lines may read them. */
  taught?: Resource<ListProductsResponse>
  onParams(params: Params): void
  /** Is called when the active version's test result has changed. */
  onTested(): void
}

/** The parameters are "draft", "set" for a named test set, and those of ThresholdsView. */
export function ImagesTab({ tab, taught, onParams, onTested, ...props }: Props) {
  const { t } = useApp()
  const { recipe, user, params } = props
  const active = useLastKnown(recipe.active)
  const name = params.set ?? recipe.name
  const draft = draftOf(recipe, params.draft)
  const isCollection = name === recipe.name && Boolean(recipe.active ?? draft)
  const { contents, error, reload } = useCollection({
    name,
    isCollection,
    draft,
    user,
    isActive: !!recipe.active,
  })
  const { entries = [], summary, baseline } = contents ?? {}
  useEffect(onTested, [JSON.stringify(baseline ?? summary)])
  const [tour, setTour] = useState<Tour>()
  if (tour && !entries.some(({ item }) => item.id === tour.ids[tour.at])) {
    setTour(undefined) // the image was removed
  }
  const open: ShownSet['open'] = (among, at, marks) =>
    setTour({ ids: among.map(({ item }) => item.id), at, marks })
  const showDraft = (id?: string) => {
    onParams({ ...params, draft: id })
    props.reload()
    reload()
  }
  const taughtModel = taught?.value?.products.find(({ recipes }) => recipes.includes(name))?.model
  const canChange = user.canChange && active
  const canTeach = Boolean(summary?.taughtTools.length)
  return (
    <SetContext value={{ name, isCollection, draft, canTeach, entries, user, reload, open }}>
      {/* The browser must not open a file that is dropped beside a button. */}
      <div
        className="card-stack"
        onDragOver={(event) => event.preventDefault()}
        onDrop={(event) => event.preventDefault()}
      >
        <ErrorText error={error} />
        {!contents && !error && <p className="muted">{t.loading}</p>}
        {summary && (
          <>
            <div className="button-row">
              <VersionChoice {...{ recipe, draft }} onChosen={showDraft} />
              {canChange && <CollectButton summary={summary} />}
              {canChange && <TeachAgain recipe={active} summary={summary} onTaught={showDraft} />}
            </div>
            {canChange && <AddImages recipe={active} />}
            <TestProgress summary={summary.pending > 0 ? summary : (baseline ?? summary)} />
            {active?.ejectOnly && <NeedsBadImages summary={summary} />}
            <Collected summary={summary} />
            <NotPassed />
            {canChange && offersLimits(summary, draft) && (
              <WiderLimits key={draft} onWidened={showDraft} />
            )}
            <TestResult {...{ summary, baseline }} />
            <Anchor isTarget={tab === 'thresholds'}>
              {active && summary.model?.name && (
                <ThresholdsView
                  recipe={active}
                  {...{ draft, params, onParams }}
                  evidence={evidenceOf(summary)}
                  canSave={user.canChange}
                  onSaved={showDraft}
                />
              )}
            </Anchor>
          </>
        )}
        {canChange && !isCollection && <AddImages recipe={active} />}
        <AllImages {...props} />
        {isCollection && taughtModel && <LineRates recipe={name} model={taughtModel} />}
      </div>
      {tour && <ImageDialog tour={tour} onTour={setTour} />}
    </SetContext>
  )
}
