import { Fragment, type ReactNode } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import { apiURL } from '../../api/routes.ts'
import type { HeldOutParts } from '../../wire.gen.ts'
import { MistakeCounts } from '../collection/MistakeCounts.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { upperLimit } from './confidence.ts'
import { texts } from './i18n/index.ts'

/** Milliseconds. The node reads each product's decisions for the answer. */
const pollInterval = 30_000

interface CountsProps {
  counts: Omit<HeldOutParts, 'ofObjects'> & Partial<HeldOutParts>
  /** A click on the counts shows their upper 95 % limits. Without this, the counts are inline text. */
  withLimits?: boolean
  /** Is shown below the limits. */
  children?: ReactNode
}

/** Errors on physical parts, such as "Missed 2 of 30, false calls 2 of 40". */
export function QualityCounts({ counts, withLimits, children }: CountsProps) {
  const text = useTexts(texts).quality
  const { badParts, found, goodParts, falseCalls, ofObjects } = counts
  const missed = badParts - found
  const objects = { ofObjects, badObjects: ofObjects ? badParts : 0 }
  const title = (
    <>
      <MistakeCounts now={{ bad: badParts, missed, good: goodParts, falseCalls, ...objects }} />
      {badParts === 0 && text.noBadParts}
    </>
  )
  if (!withLimits) return title
  return (
    <Fold title={title}>
      <ConfidenceLimits counts={counts}>{children}</ConfidenceLimits>
    </Fold>
  )
}

/** The upper 95 % limits of both error rates. */
export function ConfidenceLimits({ counts, children }: CountsProps) {
  const text = useTexts(texts).quality
  const { badParts, found, goodParts, falseCalls } = counts
  return (
    <>
      {badParts > 0 && <p>{text.missedLimit(upperLimit(badParts - found, badParts))}</p>}
      {goodParts > 0 && <p>{text.falseCallLimit(upperLimit(falseCalls, goodParts))}</p>}
      <p className="muted">
        {text.limitHint} {children}
      </p>
    </>
  )
}

/** What teaching measured for each taught model of a product. Only a user who may manage products gets it. */
export function TaughtQuality({ product, withLimits }: { product: string; withLimits?: boolean }) {
  const text = useTexts(texts)
  const all = useResource(apiURL('/v1/products'), pollInterval).value?.products ?? []
  const own = all.filter(({ recipes }) => recipes.includes(product))
  return own.map(
    ({ model, heldOut }) =>
      heldOut && (
        <Fragment key={model.name}>
          {text.whenTaught(own.length > 1 ? model.name : '')}{' '}
          <QualityCounts counts={heldOut} withLimits={withLimits} />{' '}
        </Fragment>
      ),
  )
}
