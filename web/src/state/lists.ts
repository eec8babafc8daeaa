// The three lists of results, and which results belong in each. Pure functions.
import { filterOf, toApiFilter, type Filter, type Route } from '../app/route.ts'
import type { Box } from '../wire.gen.ts'
import { summarizeDecisions, type Decisions, type Disposition, type ReviewItem } from './item.ts'
import { type HasKind, isOfKind, parseKind } from './kind.ts'

export const listNames = ['queue', 'held', 'results'] as const
export type ListName = (typeof listNames)[number]

export const decisionFilters = ['undecided', 'real', 'false_call', 'escape', 'any'] as const
export type DecisionFilter = (typeof decisionFilters)[number]

/** What the review view shows. */
export interface Scope {
  list: ListName
  filter: Filter
  grid?: boolean
  /** The result to open first. */
  id?: string
}

/** A called or missed defect with its decision. */
interface Finding extends HasKind {
  box: Box | null
  decision: string
}

export const scopeOf = ({ view, params }: Route): Scope => ({
  list: listNames.find((name) => name === view) ?? 'queue',
  filter: filterOf(params),
  grid: params.layout === 'grid',
  id: params.id,
})

export const paramsOf = ({ filter, grid }: Scope) => ({ ...filter, layout: grid ? 'grid' : '' })

export const isFiltered = (scope: Scope) => Object.keys(scope.filter).length > 0

/** The parameters of GET /v1/results. Its answer must still pass matchesLocalFilter. */
export function queryOf({ list, filter }: Scope): URLSearchParams {
  const query = toApiFilter(filter)
  if (list !== 'results') {
    query.set(list === 'held' ? 'held' : 'open', 'true')
    query.set('ascending', 'true')
  }
  if (filter.decision || filter.area) {
    const undecided = (filter.decision ?? 'undecided') === 'undecided'
    query.set(undecided ? 'flagged' : 'decided', 'true')
  }
  return query
}

/** Whether an item with these decisions is work to do in a list. */
export function needsReviewIn(list: ListName, { whole, open, ejected }: Decisions): boolean {
  if (list === 'held') return whole?.kind === 'inconclusive'
  return open && (list === 'results' || !ejected)
}

/** Whether a filter has criteria that the node's counts ignore, and that can leave a page short. */
export const hasLocalFilter = (filter: Filter) =>
  !!(
    filter.interlock ||
    filter.decision ||
    filter.area ||
    filter.view ||
    filter.reference ||
    parseKind(filter.class).region
  )

/**
 * Applies the criteria that the node's lists or its stream lack. Class, area and decision must match on the same
 * defect. Mirrors export.selection.
 */
export function matchesLocalFilter(item: ReviewItem, filter: Filter): boolean {
  const { frame, stopped } = item.result
  if (filter.interlock && stopped !== (filter.interlock === 'stopped')) return false
  if (filter.view && filter.view !== frame?.view) return false
  if (filter.reference && filter.reference !== frame?.reference) return false

  const decision = filter.decision === 'any' ? undefined : filter.decision
  if (!decision && !filter.area && !parseKind(filter.class).region) return true
  return findingsOf(item).some(
    (finding) =>
      (decision ? finding.decision === decision : finding.decision !== 'escape') &&
      (!filter.class || isOfKind(finding, filter.class)) &&
      (!filter.area || (finding.box && isCenteredIn(item, finding.box, filter.area))),
  )
}

/** area is "left,top,right,bottom", in fractions of the image. */
function isCenteredIn(item: ReviewItem, box: Box, area: string): boolean {
  const { image } = item.result
  const [left, top, right, bottom] = area.split(',').map(Number)
  const x = (box.x1 + box.x2) / 2 / (image?.width ?? 0)
  const y = (box.y1 + box.y2) / 2 / (image?.height ?? 0)
  return x >= left && x < right && y >= top && y < bottom
}

/** The defects of an item as the statistics count them: a bulk decision decides no defect. */
function findingsOf(item: ReviewItem): Finding[] {
  const dispositions = item.dispositions.filter((d) => !d.bulkId)
  const { whole, defects, missed } = summarizeDecisions({ ...item, dispositions }, [])

  // "Whole part good" overrides every earlier disposition.
  const overriddenUpTo = whole?.kind === 'judged_good' ? dispositions.indexOf(whole) : -1
  const counts = (d: Disposition) => dispositions.indexOf(d) > overriddenUpTo

  // One entry of the item may stand for all defects of an object, which the statistics count one by one.
  const called = item.defects.flatMap(({ refs }, index) =>
    refs.flatMap(({ judgement, defectId }): Finding | [] => {
      const { role, defects: all } = item.result.judgements[judgement]
      const defect = all.find(({ id }) => id === defectId)!
      const own = defects[index]
      if (own && counts(own)) {
        const named = own.kind === 'real' && own.class
        return { ...defect, class: named || defect.class, decision: own.kind }
      }
      return role === 'ROLE_REJUDGE' ? [] : { ...defect, decision: impliedDecision(whole) }
    }),
  )
  return [...called, ...missed.filter(counts).map((d) => ({ ...d, decision: 'escape' }))]
}

/** What a disposition on the whole result says about a defect that has none of its own. */
function impliedDecision(whole?: Disposition): DecisionFilter {
  if (whole?.kind === 'judged_good') return 'false_call'
  return whole?.kind === 'judged_bad' ? 'real' : 'undecided'
}
