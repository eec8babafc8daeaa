// The parts of the node's JSON API that the tests read. proto/openapi.yaml describes all of it.

export const Kind = {
  real: 'DISPOSITION_KIND_REAL',
  falseCall: 'DISPOSITION_KIND_FALSE_CALL',
  escape: 'DISPOSITION_KIND_ESCAPE',
  inconclusive: 'DISPOSITION_KIND_INCONCLUSIVE',
  judgedGood: 'DISPOSITION_KIND_JUDGED_GOOD',
  judgedBad: 'DISPOSITION_KIND_JUDGED_BAD',
  withdrawn: 'DISPOSITION_KIND_WITHDRAWN',
} as const

export interface Box {
  x1: number
  y1: number
  x2: number
  y2: number
}

export interface Defect {
  id: number
  class: string
  score: number
  box: Box
  called: boolean
}

export interface Judgement {
  verdict: string
  detail: string
  defects: Defect[]
  recipe: { name: string; revision: number }
}

export interface Disposition {
  id: string
  kind: string
  judgement: number
  defectId: number
  operator: string
  comment: string
  at: string | null
  /** The disposition that this one withdraws. */
  withdrawnId: string
  class: string
  code: string
  box: Box | null
}

export interface Result {
  id: string
  received: string
  key: { line: string; station: string }
  frame: { serial: string; view: string; reference: string }
  image: { state: string; format: string; width: number; height: number }
  effective: { verdict: string }
  judgements: Judgement[]
  announced: unknown[]
  dispositions: Disposition[]
}

export interface ResultList {
  results: Result[]
  nextPageToken: string
  /** How many results match. */
  totalSize: number
}

/** The called defects in the order of the page: highest score first. */
export function calledDefects(result: Result): Defect[] {
  return result.judgements[0].defects.filter((d) => d.called).sort((a, b) => b.score - a.score)
}

/** Each disposition as its kind and its operator. */
export function decisionsOf(result: Result): [kind: string, operator: string][] {
  return result.dispositions.map((d) => [d.kind, d.operator])
}
