import type { Recipe, Replay } from '../../wire.gen.ts'

/**
 * The counts of the latest replay that has measured a released revision on independent bad parts (ADR 0093).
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
