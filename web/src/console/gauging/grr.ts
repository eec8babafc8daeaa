// The control charts of a Gauge R&R, after AIAG's MSA manual, 4th edition. Pure functions.

export const mean = (values: number[]) => values.reduce((sum, x) => sum + x, 0) / values.length

const range = (values: number[]) => Math.max(...values) - Math.min(...values)

function standardDeviation(values: number[]): number {
  const centre = mean(values)
  return Math.hypot(...values.map((x) => x - centre)) / Math.sqrt(values.length - 1)
}

/** Shewhart's factors for subgroups of 2 to 10. */
const a2 = [1.88, 1.023, 0.729, 0.577, 0.483, 0.419, 0.373, 0.337, 0.308]
const d4 = [3.267, 2.574, 2.282, 2.114, 2.004, 1.924, 1.864, 1.816, 1.777]

/**
 * The X-bar chart and the R chart. A subgroup has the trials of one appraiser with one part.
 * With more than ten trials, an S chart takes the place of the R chart.
 */
export function controlCharts(subgroups: number[][]) {
  const n = subgroups[0].length
  const byRange = n <= 10
  const c4 = (4 * (n - 1)) / (4 * n - 3)
  const meanFactor = byRange ? a2[n - 2] : 3 / (c4 * Math.sqrt(n))
  const spreadFactor = byRange ? d4[n - 2] : 1 + (3 * Math.sqrt(1 - c4 ** 2)) / c4
  const spreads = subgroups.map(byRange ? range : standardDeviation)
  const spread = mean(spreads)
  const centre = mean(subgroups.flat())
  return {
    byRange,
    means: {
      values: subgroups.map(mean),
      centre,
      lower: centre - meanFactor * spread,
      upper: centre + meanFactor * spread,
    },
    spreads: {
      values: spreads,
      centre: spread,
      lower: Math.max(2 - spreadFactor, 0) * spread,
      upper: spreadFactor * spread,
    },
  }
}

/** What keeps a gauge from being acceptable, given the figures of its report. */
export function weakestPoint(figures: Record<string, number>) {
  if ((figures.grr_of_tolerance ?? figures.grr_of_total) <= 0.1) return 'categories'
  return figures.ev >= Math.hypot(figures.av, figures.interaction)
    ? 'repeatability'
    : 'reproducibility'
}
