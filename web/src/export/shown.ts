// Which records the screen shows, so that an export can contain exactly those.
import { useEffect } from 'react'
import { filterOf, type Params, type Route } from '../app/route.ts'
import { listNames, queryOf, scopeOf, type Scope } from '../state/lists.ts'
import { parseKind } from '../state/kind.ts'

export interface ShownRecords extends Pick<Scope, 'list' | 'filter'> {
  /** Set if the screen shows the parts that were lost for one reason. */
  loss?: { reason: string; label: string }
}

let reported: ShownRecords | undefined

/** For a view whose URL does not say which records it shows, such as those of the present shift. */
export function useShownRecords(filter: Params, loss?: ShownRecords['loss']): void {
  useEffect(() => {
    reported = { list: 'results', filter: filterOf(filter), loss }
    return () => {
      reported = undefined
    }
  })
}

export const showsList = ({ view }: Route) => listNames.some((name) => name === view)

export function shownRecords(route: Route): ShownRecords {
  if (showsList(route)) return scopeOf(route)
  const [first, second] = route.path.split('/')
  if (route.view === 'products') return { list: 'results', filter: { recipe: first } }
  if (route.view === 'stations') {
    return { list: 'results', filter: { line: first, station: second } }
  }
  return reported ?? { list: 'results', filter: {} }
}

/** The parameters of GET /v1/export/{table}. They include the criteria that a list applies in matchesLocalFilter. */
export function exportQuery({ loss, ...scope }: ShownRecords): URLSearchParams {
  const { view, reference, area, verdict, interlock, class: kind } = scope.filter
  const decision = scope.filter.decision === 'any' ? '' : scope.filter.decision
  const isAboutOneDefect = decision || area || parseKind(kind).region
  const criteria = {
    view,
    reference,
    area,
    decision,
    defect_kind: isAboutOneDefect && kind,
    reason: loss?.reason,
    // A list selects images. Applied to parts, these two criteria would select others than those of the list.
    by_results: (verdict || interlock) && 'true',
  }
  const query = queryOf(scope)
  query.delete('ascending')
  for (const [name, value] of Object.entries(criteria)) {
    if (value) query.set(name, value)
  }
  return query
}
