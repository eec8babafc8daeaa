// The parts of the node's JSON that the page reads. Names and meaning: proto/assay/v1; a test compares them with it.
export interface Box {
  x1: number
  y1: number
  x2: number
  y2: number
}

export interface Defect {
  id: number
  class: string
  code: string
  severity: number
  score: number
  box: Box | null
  boxMm: Box | null
  region: string
  unit: string
  called: boolean
  verdict: string
  mask: Mask | null
}

/** COCO's compressed run lengths. */
export interface Mask {
  width: number
  height: number
  counts: string
}

export interface Judgement {
  role: string
  verdict: string
  source: string
  reason: string
  detail: string
  defects: Defect[]
  facts: { aligned: boolean; shiftX: number; shiftY: number; repeated: boolean } | null
  model: { name: string; version: string; digest: string } | null
  recipe: { name: string; revision: number } | null
  heatmap: { area: Box | null } | null
  at: string | null
}

export interface Disposition {
  kind: string
  judgement: number
  defectId: number
  operator: string
  comment: string
  at: string | null
  id: string
  of: string
  class: string
  code: string
  box: Box | null
  bulk?: string
}

export interface Result {
  id: string
  key: { line: string; station: string; camera: string } | null
  effective: { verdict: string; source: string; reason: string } | null
  frame: {
    view: string
    reference: string
    serial: string
    lot: string
    workOrder: string
    recipe: string
    budget: string | null
  } | null
  image: { format: string; width: number; height: number; state: string } | null
  judgements: Judgement[]
  announced: { verdict: string; source: string; reason: string; at: string | null }[]
  dispositions: Disposition[]
  received: string | null
  revision: string
  superseded?: boolean
}

export interface StandingFinding {
  partId: string
  run: number
  view: string
  kind: string
  repaired: boolean
}
export interface Repair {
  id: string
  by: string
  code: string
  note: string
  at: string
}

/** One run of a serial at a station. */
export interface Part {
  id: string
  run: number
  replaced: boolean
  carrier?: boolean
  views: { view: string; resultIds: string[] }[]
  standing: StandingFinding[]
  repairs: Repair[]
}

export interface Claim {
  resultId: string
  operator: string
  client: string
}
export interface ClaimAnswer {
  granted: boolean
  claim: Claim
  result: Result
}
export interface QueueStatus {
  open: number
  held: number
  claims: Claim[]
}
export interface BulkTarget {
  id: string
  revision: string
  shown: boolean
}
export interface BulkOutcome {
  recorded: number
  skipped: string[]
}
export interface GoodImage {
  result: Result | null
  typical: boolean
}

export interface ClassRule {
  ignore: boolean
  reviewAt: number
  rejectAt: number
  severity: number
  code: string
  labels: Record<string, string>
}

export interface Recipe {
  noun?: Record<string, string>
  references: string[]
  classes: Record<string, ClassRule>
  pxPerMm: Record<string, number>
}

export interface ListResults {
  results: Result[]
  nextPageToken: string
  left: number
}

/** A node of the cluster, and what it has to do. wait: seconds, such as "0.012s". */
export interface Member {
  name: string
  version: string
  draining: boolean
  load: { waiting: number; inFlight: number; threads: number; wait: string | null } | null
}

/** differences: recipes and models that are not the same on all nodes. */
export interface ListMembers {
  members: Member[]
  warnings: string[]
  differences: string[]
}

export interface FrameCounts {
  good: number
  defective: number
}

export interface VersionScore {
  falseCalls: number
  missed: number
  found: number
  passedCalled: number
  callRate: number
}

export interface LearningReport {
  outcome: 'better' | 'corrected' | 'not_better' | 'loses_defects' | 'too_few'
  base: string
  version: string
  operators: string[]
  added: FrameCounts
  retracted: number
  disputed: number
  unusable: number
  heldOut: FrameCounts
  confirmed: number
  passed: number
  active: VersionScore
  candidate: VersionScore
  lost: string[]
  outliers: string[]
}

export interface Product {
  model: { name: string; version: string }
  recipes: string[]
  images: number
  newDecisions: FrameCounts
  retracted: number
  proposal: LearningReport | null
}

export interface ListProducts {
  products: Product[]
  cannotCreate: string
}

export interface ScreenedImage {
  name: string
  learned: boolean
  score: number
  detail: string
  heat: number[]
  heatWidth: number
  warnings: ('unusable' | 'outlier' | 'would_pass' | 'same_part' | 'other_light' | 'another_size')[]
}

export interface CreatedProduct {
  recipe: string
  images: ScreenedImage[]
  notes: string[]
  hidden: number
}
