// Helpers for the node's JSON API.
import type { Defect, Result } from '../../src/wire.gen.ts'

export const Kind = {
  real: 'DISPOSITION_KIND_REAL',
  falseCall: 'DISPOSITION_KIND_FALSE_CALL',
  escape: 'DISPOSITION_KIND_ESCAPE',
  inconclusive: 'DISPOSITION_KIND_INCONCLUSIVE',
  judgedGood: 'DISPOSITION_KIND_JUDGED_GOOD',
  judgedBad: 'DISPOSITION_KIND_JUDGED_BAD',
  withdrawn: 'DISPOSITION_KIND_WITHDRAWN',
} as const

/** The called defects in the order of the page: highest score first. */
export function calledDefects(result: Result): Defect[] {
  return result.judgements[0].defects.filter((d) => d.called).sort((a, b) => b.score - a.score)
}

/** Each disposition as its kind and its operator. */
export function decisionsOf(result: Result): [kind: string, operator: string][] {
  return result.dispositions.map((d) => [d.kind, d.operator])
}
