// What a product's header says of it: whether it is active, and how well it did when it was last measured.
import { apiURL } from '../../api/routes.ts'
import type { Recipe } from '../../wire.gen.ts'
import { QualityCounts, TaughtQuality } from '../teach/Quality.tsx'
import { Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { isRetirement, type RecipeHistory } from '../versions/api.ts'
import { texts } from './i18n/index.ts'
import { lastMeasured } from './quality.ts'

export function ProductState({ product }: { product: RecipeHistory }) {
  const text = useTexts(texts)
  const { active, revisions, drafts } = product
  if (isRetirement(revisions[0])) return <Status tone="neutral">{text.retired}</Status>
  if (!active && revisions.length === 0) {
    return <Status tone="warning">{drafts.length > 0 ? text.notReleased : text.unsaved}</Status>
  }
  if (active?.loading) return <Status tone="neutral">{text.loading}</Status>
  if (!active?.ready) return <Status tone="bad">{text.notReady}</Status>
  const { revision } = active.ref
  return <Status tone="good">{revision > 1 ? text.activeRevision(revision) : text.active}</Status>
}

/** isTaught is undefined if the user may not read the results of teaching. */
export function ProductQuality({ recipe, isTaught }: { recipe: Recipe; isTaught?: boolean }) {
  const text = useTexts(texts)
  const { name } = recipe.ref
  const replays = useResource(apiURL('/v1/replays', { query: { recipe: name, page_size: 50 } }))
    .value?.replays
  if (!replays) return null
  const measured = lastMeasured(replays, recipe)
  if (measured?.isCurrent) return <QualityCounts counts={measured.counts} />
  if (isTaught) return <TaughtQuality product={name} />
  if (measured) {
    return (
      <>
        <b>{text.beforeLastChange}</b> <QualityCounts counts={measured.counts} />
      </>
    )
  }
  return isTaught === false && text.untested
}
