/**
 * Whether a budget in milliseconds is a real one. The files of a folder get an hour, less the time for which they have
 * waited, because no part waits for their verdicts. See inspection.IsUnlimited.
 */
export const isRealBudget = (milliseconds: number) =>
  milliseconds > 0 && milliseconds <= 30 * 60_000
