// How far the setup is. All of it follows from the node's state and the URL, so a reload loses nothing.
import { href, type Params } from '../../app/route.ts'
import type { Recipe, Station } from '../../wire.gen.ts'
import { inSetup, recipeOf } from '../stations/api.ts'
import { sampleProduct } from '../teach/api.ts'

export const steps = ['images', 'teach', 'try', 'live'] as const
export type Step = (typeof steps)[number]

/** A reject_at above 1 never rejects. */
export const rejectThreshold = (recipe?: Recipe) => {
  const threshold = recipe?.classes['*']?.rejectAt
  return threshold !== undefined && threshold <= 1 ? threshold : undefined
}

export interface Progress {
  station?: Station
  recipe?: Recipe
  /** Whether the product is, or is going to be, the sample. */
  isSample: boolean
  done: Record<Step, boolean>
  /** The first step that is not done, or the last one. */
  next: Step
  /** The link to a step of this same setup. */
  link(step: Step, changes?: Params): string
}

export interface StepProps {
  progress: Progress
  /** Asks the node for its state again. */
  onChanged(): void
}

/** The URL may name the station, the product and the source of images. Otherwise an unfinished setup is resumed. */
export function progressOf(params: Params, stations: Station[], recipes: Recipe[]): Progress {
  const named = (name?: string) => recipes.find((recipe) => recipe.ref.name === name)
  const isSample = params.source === 'sample'
  const isNamed = (s: Station) => s.line === params.line && s.station === params.station
  const station = isSample ? undefined : stations.find(params.line ? isNamed : inSetup)

  // In a plant that runs, a product without a station is no unfinished setup.
  const resumes = !params.source && !params.step && stations.every(inSetup)
  const unplaced = resumes ? recipes.find(({ ref }) => ref.name !== sampleProduct) : undefined
  const recipe = isSample
    ? named(sampleProduct)
    : (named(params.product) ?? named(station && recipeOf(station)) ?? unplaced)

  const isLive = Boolean(
    station && recipe && !inSetup(station) && recipeOf(station) === recipe.ref.name,
  )
  const done = {
    images: station ? station.cameras.length > 0 : Boolean(recipe ?? params.source),
    teach: Boolean(recipe),
    try: rejectThreshold(recipe) !== undefined || isLive,
    live: isLive,
  }
  const kept = {
    line: station?.line,
    station: station?.station,
    product: isSample ? undefined : (recipe?.ref.name ?? params.product),
    source: params.source,
  }
  return {
    station,
    recipe,
    isSample,
    done,
    next: steps.find((step) => !done[step]) ?? 'live',
    link: (step, changes) => href('start', { step, ...kept, ...changes }),
  }
}

/**
 * Proposes a reject threshold from the score of a bad part: halfway between it and the score from which parts go to review.
 * It is rounded down to two decimals, so that this part is rejected.
 */
export const proposeThreshold = (reviewAt: number, score: number) =>
  Math.max(reviewAt, Math.floor(50 * (reviewAt + score)) / 100)
