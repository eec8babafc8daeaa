import { apiURL } from '../../api/routes.ts'
import type { HeldOutParts } from '../../wire.gen.ts'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { upperLimit } from './confidence.ts'
import { texts } from './i18n/index.ts'

/** Milliseconds. The node reads each product's decisions for the answer. */
const pollInterval = 30_000

/** Errors on physical parts, each with its upper 95 % limit. It renders inline text. */
export function QualityCounts({ counts }: { counts: HeldOutParts }) {
  const text = useTexts(texts)
  const { badParts, found, goodParts, falseCalls } = counts
  return (
    <>
      <span>
        {badParts > 0
          ? text.found(found, badParts, upperLimit(badParts - found, badParts))
          : text.untested}
      </span>{' '}
      {goodParts > 0 && (
        <span>{text.flagged(falseCalls, goodParts, upperLimit(falseCalls, goodParts))}</span>
      )}
    </>
  )
}

/** What teaching measured for each taught model of a product. Only a user who may manage products gets it. */
export function TaughtQuality({ product }: { product: string }) {
  const text = useTexts(texts)
  const all = useResource(apiURL('/v1/products'), pollInterval).value?.products ?? []
  const own = all.filter(({ recipes }) => recipes.includes(product))
  return own.map(
    ({ model, heldOut }) =>
      heldOut && (
        <span key={model.name}>
          {text.whenTaught(own.length > 1 ? model.name : '')}{' '}
          <QualityCounts counts={heldOut} />{' '}
        </span>
      ),
  )
}
