// A result as the review page sees it: its called defects and the dispositions on them. Pure functions.
import { type ShortName, shortName } from '../api/enums.ts'
import type * as wire from '../wire.gen.ts'

export type Verdict = 'PASS' | 'FAIL' | 'REVIEW' | 'UNDETERMINED'
export type DispositionKind = ShortName<wire.DispositionKind, 'DISPOSITION_KIND_'>

/** Identifies a defect within one judgement of a result. */
export interface DefectRef {
  judgement: number
  defectId: number
}

/** A person's decision on a defect or on a whole result. The fields are those of NewDisposition in results.proto. */
export interface Disposition extends DefectRef {
  id: string
  kind: DispositionKind
  comment: string
  /** For a withdrawal: the id of the withdrawn disposition. */
  withdrawnId: string
  /** Class and code are those that the operator named. The box is that of a missed defect. */
  class: string
  code: string
  box: wire.Box | null
  /** Set if the operator gave the class to a classifier's region. */
  classNumber?: number
  /** The id of the bulk decision that recorded it. */
  bulkId?: string
}

/** What one decision concerns. That is a called defect, or a flagged object with all of its called defects. */
export interface CalledDefect {
  /** More than one if an object has several defects, or if a late or second judgement found the same defect again. */
  refs: DefectRef[]
  class: string
  code: string
  severity: number
  score: number
  hasScore: boolean
  /** The value that is outside its limits, if that is the defect. */
  value?: wire.ToolValue
  /** What its tool has measured or read in its region. */
  values: wire.ToolValue[]
  /** The number of the object that was flagged, or 0. `box` is then the object's, and the class is its worst defect's. */
  object: number
  /** Where an object's defects are. A defect that covers the whole object is left out. */
  spots: wire.Box[]
  box: wire.Box
  mask?: wire.Mask
  /** The corners of a rotated box. Empty for an upright one. */
  polygon: wire.Point[]
  boxMm?: wire.Box
  /** The box on the upright part, if it was located. */
  templateBox?: wire.Box
  region: string
  tool: string
  /** Says whether the box of a level that was not found is full or empty. */
  fill?: string
  /** Set if the defect is a wrong count. */
  count?: wire.WrongCount
  /** Set if a classifier has called the defect, so that an operator can give the region its class. */
  classEvidence?: wire.ClassEvidence
  unit: string
  verdict: Verdict
}

export interface ReviewItem {
  id: string
  /** Highest score first. */
  defects: CalledDefect[]
  /** In the order in which the node recorded them. */
  dispositions: Disposition[]
  verdict: Verdict
  decidedByOperator: boolean
  /** Only called defects count against the result, so it passes if all of them are false calls. */
  explainedByDefects: boolean
  /** The camera repeated an earlier image, so the node refuses "good". Mirrors inspection.Result.Frozen. */
  frozen: boolean
  /** Its station was stopped by a check with master parts, so the image cannot pass the part. */
  stopped: boolean
  /** Its code is not the announced one, which no decision clears. Mirrors inspection.Judgement.Mismatched. */
  mismatched: boolean
  /** Milliseconds since 1970. */
  received: number
  result: wire.Result
  /** The feed's epoch when this state arrived. See Feed.epoch. */
  epoch?: number
}

/** The active dispositions of an item, by what they apply to. */
export interface Decisions {
  /** The latest disposition on the whole result. */
  whole?: Disposition
  /** The latest disposition on each defect, in the order of ReviewItem.defects. */
  defects: (Disposition | undefined)[]
  /** Defects that no model called and a person drew. */
  missed: Disposition[]
  /** The holds of containments that nobody has decided. */
  holds: Disposition[]
  /** Something is still undecided. */
  open: boolean
  /** The item is open, but does not wait in the queue, because its line only ejects. */
  ejected: boolean
}

/** Boxes from two judgements are one defect above this intersection over union. */
const sameDefectIoU = 0.5
/** A defect covers its whole object above this intersection over union. */
const wholeObjectIoU = 0.9

export function parseVerdict(name: string): Verdict {
  const verdict = name.replace('VERDICT_', '')
  return verdict === 'PASS' || verdict === 'FAIL' || verdict === 'REVIEW' ? verdict : 'UNDETERMINED'
}

/** Mirrors inspection.Role.Counts. */
export const counts = ({ role }: wire.Judgement) => role !== 'ROLE_REJUDGE'

export function toReviewItem(result: wire.Result): ReviewItem {
  const dispositions = result.dispositions.map(toDisposition)
  return {
    id: result.id,
    defects: mergeCalledDefects(result, activeDispositions(dispositions)),
    dispositions,
    verdict: parseVerdict(result.effective?.verdict ?? ''),
    decidedByOperator: result.effective?.source === 'SOURCE_OPERATOR',
    explainedByDefects: isExplainedByDefects(result),
    frozen: result.judgements.some((j) => j.reason === 'REPEATED_IMAGE' || j.imageStats?.repeated),
    stopped: !result.master && result.judgements.some((j) => j.reason === 'STATION_STOPPED'),
    mismatched: result.judgements.some((j) => counts(j) && j.defects.some(isMismatch)),
    received: Date.parse(result.received ?? ''),
    result,
  }
}

function toDisposition(recorded: wire.Disposition): Disposition {
  return {
    id: recorded.id,
    kind: shortName(recorded.kind, 'DISPOSITION_KIND_'),
    judgement: recorded.judgement,
    defectId: recorded.defectId,
    comment: recorded.comment,
    withdrawnId: recorded.withdrawnId,
    class: recorded.class,
    classNumber: recorded.classNumber,
    code: recorded.code,
    box: recorded.box,
    bulkId: recorded.bulkId,
  }
}

function isExplainedByDefects(result: wire.Result): boolean {
  const isExplained = (judgement: wire.Judgement) => {
    const verdict = parseVerdict(judgement.verdict)
    if (judgement.source !== 'SOURCE_MODEL' || verdict === 'UNDETERMINED') return false
    return verdict === 'PASS' || judgement.defects.some((defect) => defect.called)
  }
  const judgements = result.judgements.filter(counts)
  const announcedByModel = result.announced.every((a) => a.source === 'SOURCE_MODEL')
  return judgements.length > 0 && announcedByModel && judgements.every(isExplained)
}

/** Rotated boxes that cross share their upright box, but their corners are far apart. */
function hasSameSlant(a: wire.Point[], b: wire.Point[], box: wire.Box): boolean {
  const isNear = (p: wire.Point, q: wire.Point) =>
    Math.abs(p.x - q.x) < (box.x2 - box.x1) / 4 && Math.abs(p.y - q.y) < (box.y2 - box.y1) / 4
  return b.length === 0 || a.every((p) => b.some((q) => isNear(p, q)))
}

/** The called defects of a judgement. Those of one object form one group, which starts with the worst of them. */
function groupByObject({ defects }: wire.Judgement): wire.Defect[][] {
  const groups = new Map<string, wire.Defect[]>()
  for (const [i, defect] of defects.entries()) {
    if (!defect.called || !defect.box) continue
    const key = defect.object ? `${defect.object} ${defect.region}` : `${i}`
    groups.set(key, [...(groups.get(key) ?? []), defect])
  }
  const fails = (it: wire.Defect) => Number(it.verdict === 'VERDICT_FAIL')
  return [...groups.values()].map((group) => group.toSorted((a, b) => fails(b) - fails(a)))
}

/** The region that a defect belongs to, and its object there, if it has one. */
function placeOf(defect: wire.Defect, { regions }: wire.Judgement) {
  // A recipe that sorts the whole image has one region, which its defects do not name.
  const region = regions.find((it) => (defect.tool ? it.name === defect.region : !it.tool))
  return { region, object: region?.objects.find((it) => it.number === defect.object) }
}

/** Matches the called defects of all judgements greedily, by class and intersection over union. */
function mergeCalledDefects(result: wire.Result, active: Disposition[]): CalledDefect[] {
  const merged: CalledDefect[] = []
  for (const [index, judgement] of result.judgements.entries()) {
    for (const defects of groupByObject(judgement)) {
      const [defect] = defects
      const found = toCalledDefect(defects, judgement, index)
      const { box, refs } = found
      // Once a containment is undone, only the defects that somebody decided remain of it.
      const cites = (d: Disposition) =>
        d.kind === 'contained' ? d.judgement === index : refs.some((r) => isSameDefect(d, r))
      if (!counts(judgement) && !active.some(cites)) continue

      const match = merged.find(
        (other) =>
          other.class === defect.class &&
          other.tool === defect.tool &&
          isSameCharacteristic(other, defect) &&
          other.refs.every((r) => r.judgement !== index) &&
          intersectionOverUnion(other.box, box) > sameDefectIoU &&
          hasSameSlant(other.polygon, found.polygon, box),
      )
      if (!match) {
        merged.push(found)
        continue
      }
      match.refs.push(...refs)
      match.spots.push(...found.spots)
      if (defect.score > match.score) {
        match.score = defect.score
        match.verdict = parseVerdict(defect.verdict)
      }
    }
  }
  const isMeasured = (it: CalledDefect) => Boolean(it.value) || it.class === 'edge_not_found'
  return merged.sort((a, b) => Number(isMeasured(b)) - Number(isMeasured(a)) || b.score - a.score)
}

/** One decision must not clear a region, a value or a number that the operator was not shown. */
const isSameCharacteristic = (a: CalledDefect, b: wire.Defect) =>
  (!a.tool || a.region === b.region) &&
  !a.object === !b.object &&
  a.count?.class === b.count?.class &&
  a.value?.name === b.value?.name &&
  a.value?.number === b.value?.number

function toCalledDefect(
  defects: wire.Defect[],
  judgement: wire.Judgement,
  index: number,
): CalledDefect {
  const [defect] = defects
  const { object } = placeOf(defect, judgement)
  const box = (object?.box ?? defect.box)!
  const isSpot = (it: wire.Box) => !!object && intersectionOverUnion(it, box) < wholeObjectIoU
  return {
    refs: defects.map(({ id }) => ({ judgement: index, defectId: id })),
    class: defect.class,
    code: defect.code,
    severity: defect.severity,
    score: defect.score,
    hasScore: hasScore(defect, judgement),
    value: defect.value ?? undefined,
    values: (object ?? judgement.regions.find((it) => it.name === defect.region))?.values ?? [],
    object: object?.number ?? 0,
    spots: defects.flatMap((it) => it.box ?? []).filter(isSpot),
    box,
    mask: defect.mask ?? undefined,
    polygon: object ? [] : defect.polygon,
    boxMm: defect.boxMm ?? undefined,
    templateBox: defect.templateBox ?? undefined,
    region: defect.region,
    tool: defect.tool,
    fill: defect.fill,
    count: defect.count ?? undefined,
    classEvidence: classEvidenceOf(defect, judgement),
    unit: defect.unit,
    verdict: parseVerdict(defect.verdict),
  }
}

export const judgementOfTools = (result: wire.Result) =>
  result.judgements.find((j) => counts(j) && j.regions.length > 0)

/** What tools found in their regions. It is empty for a recipe without tools. */
export const regionResults = (result: wire.Result) => judgementOfTools(result)?.regions ?? []

const isClass = ({ name }: wire.ToolValue) => name === 'class'

/** Mirrors inspection.Judgement.ClassifiedRegion. Assay 0.4.0 recorded no evidence, so it is then empty. */
function classEvidenceOf(defect: wire.Defect, judgement: wire.Judgement) {
  const { region, object } = placeOf(defect, judgement)
  const sorted = object ?? region
  const answer = sorted?.values.find(isClass)?.text
  if (!answer || (defect.class !== answer && defect.class !== 'wrong_class')) return
  return sorted?.classEvidence ?? { likeliest: [], unsure: '' }
}

/** Only a model gives a score. A wrong count has none, and neither has a sorted region or a tool without a model. */
export const hasScore = (defect: wire.Defect, judgement: wire.Judgement) =>
  !defect.count &&
  !defect.value &&
  !/^(object_at_border|ambiguous_object|unknown_object|more_defects)$/.test(defect.class) &&
  !classEvidenceOf(defect, judgement) &&
  !judgement.regions.some((it) => it.name === defect.region && !it.model?.name)

export function intersectionOverUnion(a: wire.Box, b: wire.Box): number {
  const width = Math.min(a.x2, b.x2) - Math.max(a.x1, b.x1)
  const height = Math.min(a.y2, b.y2) - Math.max(a.y1, b.y1)
  if (width <= 0 || height <= 0) return 0

  const area = (box: wire.Box) => (box.x2 - box.x1) * (box.y2 - box.y1)
  const intersection = width * height
  return intersection / (area(a) + area(b) - intersection)
}

export const appliesToDefect = (kind: DispositionKind) => kind === 'real' || kind === 'false_call'

const appliesToWhole = (kind: DispositionKind) =>
  kind === 'judged_good' || kind === 'judged_bad' || kind === 'inconclusive'

const isSameDefect = (a: DefectRef, b: DefectRef) =>
  a.judgement === b.judgement && a.defectId === b.defectId

/** The index in item.defects of the defect that ref names, or -1. */
export const indexOfDefect = (item: ReviewItem, ref: DefectRef) =>
  item.defects.findIndex((defect) => defect.refs.some((r) => isSameDefect(r, ref)))

/** Removes withdrawals and what they withdraw. A withdrawal can be withdrawn too. Mirrors inspection.Standing. */
export function activeDispositions(all: Disposition[]): Disposition[] {
  const removed = new Set<number>()
  for (let i = all.length - 1; i >= 0; i--) {
    if (all[i].kind !== 'withdrawn') continue
    if (!removed.has(i)) {
      const target = all.findIndex((d, index) => index < i && d.id === all[i].withdrawnId)
      if (target >= 0) removed.add(target)
    }
    removed.add(i)
  }
  return all.filter((_, index) => !removed.has(index))
}

/** The model passed the item, and it is in the random sample that operators review. */
export const isSpotCheck = (item: ReviewItem) =>
  item.defects.length === 0 && item.result.judgements.some((j) => j.spotCheck)

/** Mirrors inspection.isEjected. */
const isEjected = ({ verdict, result: { judgements, announced } }: ReviewItem) =>
  verdict === 'FAIL' &&
  judgements.some((j) => j.ejectOnly) &&
  judgements.every((j) => !j.spotCheck && (j.ejectOnly || !counts(j))) &&
  announced.every(
    (a) => a.verdict === 'VERDICT_FAIL' && !['SOURCE_FALLBACK', 'SOURCE_CAMERA'].includes(a.source),
  )

/** Only a containment has found the defect, by another revision than that of the result. */
export const foundByContainment = (item: ReviewItem, defect: CalledDefect) =>
  defect.refs.every((ref) => item.result.judgements[ref.judgement].role === 'ROLE_REJUDGE')

/** Whether the dispositions after a containment's hold decide it. Mirrors inspection.StandingHolds. */
function decidesHold(item: ReviewItem, hold: Disposition, later: Disposition[]): boolean {
  if (later.some((d) => d.kind === 'judged_good' || d.kind === 'judged_bad')) return true
  const found = item.defects.filter(
    ({ refs }) => hold.judgement > 0 && refs.some((ref) => ref.judgement === hold.judgement),
  )
  if (found.length === 0) return later.some((d) => d.kind === 'escape')
  return found.every(({ refs }) =>
    later.some((d) => appliesToDefect(d.kind) && refs.some((ref) => isSameDefect(d, ref))),
  )
}

/** Combines the recorded dispositions of an item with those that are still pending. */
export function summarizeDecisions(item: ReviewItem, pending: Disposition[]): Decisions {
  const recordedIDs = new Set(item.dispositions.map((d) => d.id))
  const unrecorded = pending.filter((d) => !recordedIDs.has(d.id))
  const active = activeDispositions([...item.dispositions, ...unrecorded])

  const holds = active.filter(
    (d, i) => d.kind === 'contained' && !decidesHold(item, d, active.slice(i + 1)),
  )
  // What was decided before a hold does not end its review.
  const sinceHold = active.slice(active.findLastIndex((d) => holds.includes(d)) + 1)
  const whole = sinceHold.findLast((d) => appliesToWhole(d.kind))
  const missed = active.filter((d) => d.kind === 'escape')
  const defects = item.defects.map((defect) => {
    const perRef = defect.refs.map((ref) =>
      active.findLast((d) => appliesToDefect(d.kind) && isSameDefect(d, ref)),
    )
    if (perRef.includes(undefined)) return
    return perRef.find((d) => d?.kind === 'real') ?? perRef[0]
  })

  // Until the node has recorded every disposition, its verdict is predicted from them.
  const hasRealDefect = defects.some((d) => d?.kind === 'real') || missed.length > 0
  const verdictIsFinal =
    unrecorded.length === 0
      ? (item.verdict === 'PASS' && !isSpotCheck(item)) || item.decidedByOperator
      : hasRealDefect || (item.explainedByDefects && !isSpotCheck(item))
  const undecided = holds.length > 0 || defects.includes(undefined) || !verdictIsFinal
  const exempt = item.result.superseded || item.result.master
  const open = !whole && !exempt && undecided
  const ejected = open && holds.length === 0 && isEjected(item)
  return { whole, defects, missed, holds, open, ejected }
}

export const operatorOf = (item: ReviewItem, disposition: Disposition) =>
  item.result.dispositions.find((d) => d.id === disposition.id)?.operator

/** The active dispositions of everybody but this operator. */
export const othersDispositions = (item: ReviewItem, operator: string) =>
  activeDispositions(item.dispositions).filter((it) => operatorOf(item, it) !== operator)

/** The active dispositions of other people that an operator's new ones would overrule. */
export function findOverruled(
  item: ReviewItem,
  operator: string,
  added: Disposition[],
): Disposition[] {
  const contradicts = (mine: Disposition, theirs: Disposition) => {
    const changesClass = !!theirs.classNumber && mine.classNumber !== theirs.classNumber
    if (changesClass && appliesToDefect(mine.kind) && isSameDefect(mine, theirs)) return true
    if (mine.kind === theirs.kind || theirs.kind === 'contained') return false
    if (appliesToDefect(mine.kind) && appliesToDefect(theirs.kind)) {
      return isSameDefect(mine, theirs)
    }

    const kinds = [mine.kind, theirs.kind]
    if (kinds.includes('false_call')) return mine.kind === 'judged_bad' && item.verdict === 'PASS'
    if (kinds.includes('judged_good')) return true
    return mine.kind === 'inconclusive' && theirs.kind === 'judged_bad'
  }
  return othersDispositions(item, operator).filter((theirs) =>
    added.some((mine) => contradicts(mine, theirs)),
  )
}

/** Identifies a state of a result. Unlike a revision, it can include dispositions that are still pending. */
export function fingerprint(result: wire.Result, pending: Disposition[] = []): string {
  const dispositionIDs = new Set([...result.dispositions, ...pending].map((d) => d.id))
  const { frame, judgements, announced } = result
  return JSON.stringify([frame?.serial, judgements.length, announced.length, ...dispositionIDs])
}

/** Whether the state with this fingerprint had a disposition. */
export const hadDisposition = (seen: string, id: string) =>
  (JSON.parse(seen) as unknown[]).includes(id)

export const isMismatch = (defect?: { class: string }) => defect?.class === 'code_mismatch'
