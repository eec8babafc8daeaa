// Results as a node writes them, for tests.
import type { Defect, Result } from '../src/wire.ts'

export const defect = (id: number, overrides: Partial<Defect> = {}): Defect => ({
  id,
  class: 'short',
  code: '',
  severity: 0,
  score: 0.9,
  box: { x1: 10 * id, y1: 0, x2: 10 * id + 8, y2: 8 },
  boxMm: null,
  region: '',
  unit: '',
  called: true,
  verdict: 'VERDICT_FAIL',
  mask: null,
  ...overrides,
})

export const judgement = (
  defects: Defect[],
  overrides: Partial<Result['judgements'][0]> = {},
): Result['judgements'][0] => ({
  role: 'ROLE_PRIMARY',
  verdict: 'VERDICT_FAIL',
  source: 'SOURCE_MODEL',
  reason: 'DEFECT',
  detail: '',
  defects,
  facts: null,
  model: { name: 'm', version: '1', digest: '' },
  recipe: { name: 'r', revision: 1 },
  heatmap: null,
  at: null,
  ...overrides,
})

/** A failed result with a number of called defects, received at a second of the day. */
export const result = (
  id: string,
  second: number,
  defectCount = 1,
  overrides: Partial<Result> = {},
): Result => ({
  id,
  key: { line: 'l', station: 's', camera: 'c' },
  effective: { verdict: 'VERDICT_FAIL', source: 'SOURCE_MODEL', reason: 'DEFECT' },
  frame: {
    view: 'top',
    reference: '',
    serial: id,
    lot: '',
    workOrder: '',
    recipe: 'r',
    budget: null,
  },
  image: { format: 'IMAGE_FORMAT_PNG', width: 100, height: 100, state: 'IMAGE_STATE_KEPT' },
  judgements: [judgement(Array.from({ length: defectCount }, (_, i) => defect(i + 1)))],
  announced: [{ verdict: 'VERDICT_FAIL', source: 'SOURCE_MODEL', reason: 'DEFECT', at: null }],
  dispositions: [],
  revision: '1',
  received: new Date(Date.UTC(2026, 0, 1) + 1000 * second).toISOString(),
  ...overrides,
})
