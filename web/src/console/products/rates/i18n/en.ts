// The English texts of the error rates that are measured on the line.
export const en = {
  mistake: 'Mistake',
  rate: 'Rate',
  interval: '95 % interval',
  seen: 'Seen',
  falseCallRate: 'False calls, of good parts',
  escapeRate: 'Missed, of bad parts',
  unknown: 'unknown',
  onTheLine: 'Measured on the line',
  lineBasis: (called: number, calls: number, passed: number, checks: number) =>
    `Flagged images: ${called}, decided: ${calls}. Passed images: ${passed}, decided spot checks: ${checks}.`,
  checksWait: (n: number) => `Spot checks that wait for review: ${n}.`,
  atLeast: (percent: string, returned: number) =>
    `At least ${percent} % of the defects have passed. Parts that came back as defective: ${returned}.`,
  decideSpotChecks:
    'Flagged parts alone do not show what is missed. To find out, decide more spot checks and flagged parts, including ejected ones.',
  noSpotChecks:
    'Nobody sees the parts that pass. To measure the rates, turn on spot checks on the editor’s tab General.',
}
