// What a product's header says of it: whether it is active, and how well it did when it was last measured.
import { apiURL } from '../../api/routes.ts'
import type { Recipe } from '../../wire.gen.ts'
import { QualityCounts, TaughtQuality } from '../teach/Quality.tsx'
import { Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { isRetirement, type RecipeHistory } from '../versions/api.ts'
import { texts } from './i18n/index.ts'
import { collectionQuality, lastMeasured } from './quality.ts'

export function ProductState({ product }: { product: RecipeHistory }) {
  const text = useTexts(texts)
  const { active, revisions, drafts } = product
  if (isRetirement(revisions[0])) return <Status tone="neutral">{text.retired}</Status>
  if (!active && revisions.length === 0) {
    return <Status tone="warning">{drafts.length > 0 ? text.notReleased : text.unsaved}</Status>
  }
  if (active?.loading) return <Status tone="neutral">{text.loading}</Status>
  if (!active?.ready) return <Status tone="bad">{text.notReady}</Status>
  const version = product.releases?.at(0)?.number ?? 1
  return <Status tone="good">{version > 1 ? text.activeVersion(version) : text.active}</Status>
}

/** How the active version does on the product's collection. The interval is in milliseconds. */
export const useSummary = (recipe: Recipe | undefined, interval: number) =>
  useResource(
    recipe &&
      apiURL('/v1/collections/{recipe}', {
        path: { recipe: recipe.ref.name },
        query: { page_size: 1 },
      }),
    interval,
  )

interface QualityProps {
  recipe: Recipe
  tested: ReturnType<typeof useSummary>
  /** Undefined if the user may not read the results of teaching. */
  isTaught?: boolean
  /** A click on the counts shows their confidence limits. */
  withLimits?: boolean
}

/** The collection's result. Without a bad part there, a replay on another test set or the first teaching may say more. */
export function ProductQuality({ recipe, tested, isTaught, withLimits }: QualityProps) {
  const text = useTexts(texts)
  const { name } = recipe.ref
  const { counts = [], notJudged = 0, pending = 0, relabelled = 0 } = tested.value?.summary ?? {}
  const quality = collectionQuality(counts)
  const needsReplays = (tested.value ?? tested.error) && quality.badParts === 0
  const replays = useResource(
    needsReplays ? apiURL('/v1/replays', { query: { recipe: name, page_size: 50 } }) : undefined,
  ).value?.replays
  const ofCollection = (
    <>
      <QualityCounts counts={quality} withLimits={withLimits} />{' '}
      {notJudged > 0 && <b>{text.notJudged(notJudged)}</b>}{' '}
      {pending > 0 && <b>{text.notTested(pending)}</b>}
    </>
  )
  // The counts would leave out the very images that the model is now known to get wrong.
  if (relabelled > 0) return <b>{text.teachAgain}</b>
  if (quality.badParts > 0) return ofCollection
  if (!replays) return null
  const measured = lastMeasured(replays, recipe)
  if (measured?.isCurrent) return <QualityCounts counts={measured.counts} withLimits={withLimits} />
  if (quality.goodParts > 0) return ofCollection
  if (isTaught) return <TaughtQuality product={name} withLimits={withLimits} />
  if (measured) {
    return (
      <>
        <b>{text.beforeLastChange}</b>{' '}
        <QualityCounts counts={measured.counts} withLimits={withLimits} />
      </>
    )
  }
  return isTaught === false && text.untested
}
