// What a product's header says of it: whether it is active, and how well it did when it was last measured.
import { apiURL } from '../../api/routes.ts'
import { Fold } from '../../ui/Fold.tsx'
import type { CollectionSummary, Recipe } from '../../wire.gen.ts'
import { texts as collectionTexts } from '../collection/i18n/index.ts'
import { MistakeCounts, type useSummary } from '../collection/MistakeCounts.tsx'
import { ConfidenceLimits, QualityCounts, TaughtQuality } from '../teach/Quality.tsx'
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
    const state = drafts.length > 0 ? text.notReleased : text.unfinished.state
    return <Status tone="warning">{state}</Status>
  }
  if (active?.loading) return <Status tone="neutral">{text.loading}</Status>
  if (!active?.ready) return <Status tone="bad">{text.notReady}</Status>
  const version = product.releases?.at(0)?.number ?? 1
  return <Status tone="good">{version > 1 ? text.activeVersion(version) : text.active}</Status>
}

interface QualityProps {
  recipe: Recipe
  tested: ReturnType<typeof useSummary>
  /** Undefined if the user may not read the results of teaching. */
  isTaught?: boolean
  /** A click on the counts shows their confidence limits. */
  withLimits?: boolean
}

/** The counts, which open to show the confidence limits. Only parts that are an independent test give such limits. */
function CountsWithLimits({ summary }: { summary: CollectionSummary }) {
  const text = useTexts(texts)
  const { fitted } = useTexts(collectionTexts).mistakes
  const mistakes = summary.mistakes!
  const fair = collectionQuality(summary.counts)
  const title = <MistakeCounts now={mistakes} />
  if (mistakes.fitted > 0) return <Fold title={title}>{fitted(mistakes.fitted)}</Fold>
  if (fair.badParts + fair.goodParts === 0) return title
  return (
    <Fold title={title}>
      <p>
        {text.fairParts} <QualityCounts counts={fair} />
      </p>
      <ConfidenceLimits counts={fair} />
    </Fold>
  )
}

/** The mistakes on the labelled images. Without a bad image, a replay on another test set or the first teaching may say more. */
export function ProductQuality({ recipe, tested, isTaught, withLimits }: QualityProps) {
  const text = useTexts(texts)
  const { name } = recipe.ref
  const summary = tested.value?.summary
  const { mistakes, notJudged = 0, relabelled = 0, problem } = summary ?? {}
  const mayHaveBad = Boolean(mistakes?.bad || mistakes?.pending)
  const isUntested = Boolean(mistakes?.notHeldOut) && !mistakes?.good
  const needsReplays = (tested.value ?? tested.error) && !mayHaveBad
  const replays = useResource(
    needsReplays ? apiURL('/v1/replays', { query: { recipe: name, page_size: 50 } }) : undefined,
  ).value?.replays
  const ofCollection = mistakes && (
    <>
      {withLimits ? <CountsWithLimits summary={summary!} /> : <MistakeCounts now={mistakes} />}{' '}
      {!mayHaveBad && !isUntested && <span>{text.untested}</span>}{' '}
      {notJudged > 0 && <b>{text.notJudged(notJudged)}</b>} {problem && <b>{text.testStopped}</b>}{' '}
      {relabelled > 0 && <b>{text.teachAgain}</b>}
    </>
  )
  if (mayHaveBad || relabelled > 0) return ofCollection
  if (!replays) return null
  const measured = lastMeasured(replays, recipe)
  if (measured?.isCurrent) return <QualityCounts counts={measured.counts} withLimits={withLimits} />
  if (mistakes?.good || isUntested) return ofCollection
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
