// What a count of errors proves. internal/teach/eval/confidence.go does the same, and its
// testdata/limits.json tests both.

/** The share of missed bad parts above which teaching warns. */
export const maxMissed = 0.2

/** The probability of at most k events in n trials. Logarithms keep large n from underflowing. */
function binomialCDF(k: number, n: number, p: number): number {
  let logTerm = n * Math.log1p(-p)
  let sum = 0
  for (let i = 0; i <= k; i++) {
    sum += Math.exp(logTerm)
    logTerm += Math.log(((n - i) / (i + 1)) * (p / (1 - p)))
  }
  return sum
}

/** Whether a rate lies below the upper end of the two-sided 95 % Clopper-Pearson interval. */
const isPlausible = (count: number, parts: number, rate: number) =>
  binomialCDF(count, parts, rate) > 0.025

/** A share as it is said: [3, 10] is "3 in 10". */
export type Odds = [number, 10 | 100]

/** The upper limit, in tenths where they are nearly exact, and otherwise rounded up to hundredths. */
export function upperLimit(count: number, parts: number): Odds {
  let limit = 1
  for (let step = 0.5; step > 1e-9; step /= 2) {
    if (!isPlausible(count, parts, limit - step)) limit -= step
  }
  const tenths = Math.round(10 * limit)
  const isNear = Math.abs(tenths / 10 - limit) < Math.min(0.01, limit / 20)
  return isNear ? [tenths, 10] : [Math.ceil(100 * limit), 100]
}

/** The fewest bad parts among which so many misses have an upper limit of at most maxMissed. */
export function badPartsNeeded(missed: number): number {
  let parts = Math.floor(missed / maxMissed)
  while (isPlausible(missed, parts, maxMissed)) parts++
  return parts
}
