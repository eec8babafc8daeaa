import type { Recipe, Replay, SourceCounts } from '../../wire.gen.ts'
import { isFairSample } from '../thresholds/outcome.ts'

/** The result on a product's collection. For good and for bad parts, test images come before held-out scores. */
export function collectionQuality(counts: SourceCounts[]) {
  const fair = counts.filter(isFairSample).sort((a, b) => a.source.localeCompare(b.source))
  const { bad = 0, missed = 0 } = fair.find((it) => it.bad > 0) ?? {}
  const { good = 0, flagged = 0 } = fair.find((it) => it.good > 0) ?? {}
  return { badParts: bad, found: bad - missed, goodParts: good, falseCalls: flagged }
}

/**
 * The counts of the latest replay that has measured a released revision on independent bad parts (ADR 0177).
 * A replay of what is active now comes before a later one of anything else. The replays have the latest first.
 */
export function lastMeasured(replays: Replay[], active: Recipe) {
  const all = replays.flatMap((replay) =>
    (['draft', 'baseline'] as const).flatMap((side) => {
      const { recipe, model } = replay[side] ?? {}
      const { escapes, falseCalls } = replay.report?.unseen?.[side] ?? {}
      const isCurrent =
        recipe?.digest === active.ref.digest &&
        (model?.digest ?? '') === (active.model?.digest ?? '')
      if (!escapes?.of || !(isCurrent || recipe?.revision)) return []
      const counts = {
        badParts: escapes.of,
        found: escapes.of - escapes.count,
        goodParts: falseCalls?.of ?? 0,
        falseCalls: falseCalls?.count ?? 0,
      }
      return [{ isCurrent, counts }]
    }),
  )
  return all.find((it) => it.isCurrent) ?? all.at(0)
}
