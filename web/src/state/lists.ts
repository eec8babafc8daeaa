// The three lists of results, and which results belong in each. Pure functions.
import { said, type Board, type Said, type Word } from './item.ts'
import { apiFilter, filterOf, type Filter, type Route } from '../app/route.ts'
import type { Box } from '../wire.ts'

export const lists = ['queue', 'held', 'results'] as const
export type List = (typeof lists)[number]

/** What the review view shows. id is the result to open first. */
export interface Scope {
  list: List
  filter: Filter
  grid?: boolean
  id?: string
}

export const scopeOf = ({ view, params }: Route): Scope => ({
  list: lists.find((l) => l === view) ?? 'queue',
  filter: filterOf(params),
  grid: params.layout === 'grid',
  id: params.id,
})

export const paramsOf = ({ filter, grid }: Scope) => ({ ...filter, layout: grid ? 'grid' : '' })

export const isFiltered = (scope: Scope) => Object.keys(scope.filter).length > 0

export const decisions = ['undecided', 'real', 'false_call', 'escape', 'any'] as const

/** The parameters of GET /v1/results. matches narrows its answer. */
export function queryOf({ list, filter }: Scope): URLSearchParams {
  const query = apiFilter(filter)
  if (list !== 'results')
    for (const name of [list === 'held' ? 'held' : 'open', 'ascending']) query.set(name, 'true')
  if (filter.decision || filter.area)
    query.set((filter.decision ?? 'undecided') === 'undecided' ? 'flagged' : 'decided', 'true')
  return query
}

/** Whether a result is work to do in a list. */
export const waitsIn = (list: List, s: Said) =>
  list === 'held' ? s.whole?.kind === 'inconclusive' : s.open

/** Whether the node's list may hold results that the filter excludes. */
export const isNarrowed = (f: Filter) => !!(f.decision || f.area || f.view || f.reference)

/** Checks what the node cannot. One defect must have the class, area and decision; a bulk decision decides none. */
export function matches(b: Board, f: Filter): boolean {
  const { frame, image } = b.result,
    decision = f.decision === 'any' ? undefined : f.decision
  if ((f.view && f.view !== frame?.view) || (f.reference && f.reference !== frame?.reference))
    return false
  if (!decision && !f.area) return true
  const inArea = ({ x1, y1, x2, y2 }: Box, [left, top, right, bottom]: number[]) => {
    const x = (x1 + x2) / 2 / (image?.width ?? 0),
      y = (y1 + y2) / 2 / (image?.height ?? 0)
    return x >= left && x < right && y >= top && y < bottom
  }
  return findingsOf(b).some(
    (d) =>
      (decision ? d.decision === decision : d.decision !== 'escape') &&
      (!f.class || d.class === f.class) &&
      (!f.area || (d.box && inArea(d.box, f.area.split(',').map(Number)))),
  )
}

/** The called and missed defects of a result with their decisions, as the statistics count them. */
function findingsOf(b: Board): { class: string; box: Box | null; decision: string }[] {
  const { whole, calls, missed } = said({ ...b, words: b.words.filter((w) => !w.bulk) }, [])
  const counts = (w?: Word) =>
    w && (whole?.kind !== 'judged_good' || b.words.indexOf(w) > b.words.indexOf(whole))
  const implied =
    whole?.kind === 'judged_good'
      ? 'false_call'
      : whole?.kind === 'judged_bad'
        ? 'real'
        : 'undecided'
  return [
    ...b.calls.map((c, i) => ({ ...c, decision: counts(calls[i]) ? calls[i]!.kind : implied })),
    ...missed.filter(counts).map((w) => ({ ...w, decision: 'escape' })),
  ]
}
